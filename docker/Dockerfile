# The image holds nothing but `baton` and the system libraries that it needs: docker/root.sh collects them in `root/`.
FROM scratch
COPY root/ /
# Any user may run it: a new volume takes over the permissions of this folder.
COPY --chown=65532:65532 data/ /var/lib/baton/
USER 65532:65532
VOLUME /var/lib/baton
EXPOSE 6653 6654 6655 6656
# This node, not the cluster: a node that waits for others is not ready, and one that has lost others is.
HEALTHCHECK --interval=5s --timeout=4s --start-period=30s CMD ["baton", "ready", "--timeout", "3s"]
ENTRYPOINT ["baton"]
CMD ["run", "--config", "/etc/baton/node.toml"]
