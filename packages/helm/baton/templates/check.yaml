{{- if not (regexMatch "^[a-z][-a-z0-9]{0,49}$" .Release.Name) }}
{{- fail "the release's name does not fit its Services; nothing has changed. Use at most 50 letters, digits and dashes, and begin with a letter" }}
{{- end }}
# All pods read one ConfigMap, so a mistake in it would stop each pod at its next restart. The new image checks it first.
apiVersion: v1
kind: Pod
metadata:
  name: {{ .Release.Name }}-check
  annotations:
    helm.sh/hook: pre-install,pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
    config: {{ include "baton.config" . | quote }}
spec:
  restartPolicy: Never
  {{- include "baton.pod" . | nindent 2 }}
  containers:
    - {{- include "baton.container" . | nindent 6 }}
      args: [config, check, /etc/baton/config/node.toml]
      volumeMounts:
        - {name: config, mountPath: /etc/baton/config, readOnly: true}
  volumes:
    - name: config
      downwardAPI:
        items:
          - {path: node.toml, fieldRef: {fieldPath: "metadata.annotations['config']"}}
