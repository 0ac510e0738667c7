"""Plays a metrics adapter, which serves one external metric to Kubernetes."""

import json
import ssl
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

GROUP = "external.metrics.k8s.io"
ADDRESS, PORT = "10.88.0.1", 8443
MANIFEST = f"""
apiVersion: v1
kind: Service
metadata: {{name: adapter}}
spec: {{type: ExternalName, externalName: {ADDRESS}}}
---
apiVersion: apiregistration.k8s.io/v1
kind: APIService
metadata: {{name: v1beta1.{GROUP}}}
spec:
  group: {GROUP}
  version: v1beta1
  groupPriorityMinimum: 100
  versionPriority: 100
  insecureSkipTLSVerify: true
  service: {{namespace: default, name: adapter, port: {PORT}}}
"""


def serve(name: str, value, certificates: Path) -> None:
    """Answers with `value()` for the metric `name`, until the process ends."""
    version = f"{GROUP}/v1beta1"

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):
            path = self.path.partition("?")[0]
            if path.endswith(f"/{name}"):
                items = [{"metricName": name, "value": str(value())}]
                body = {"kind": "ExternalMetricValueList", "apiVersion": version, "items": items}
            elif path.endswith(version):
                resources = [{"name": name, "namespaced": True, "kind": "ExternalMetricValueList", "verbs": ["get"]}]
                body = {"kind": "APIResourceList", "apiVersion": "v1", "groupVersion": version, "resources": resources}
            else:
                self.send_error(404)
                return
            self.send_response(200)
            self.send_header("Content-Type", "application/json")
            self.end_headers()
            self.wfile.write(json.dumps(body).encode())

        def log_message(self, *_):
            pass

    server, context = ThreadingHTTPServer((ADDRESS, PORT), Handler), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificates / "cert.pem", certificates / "key.pem")
    server.socket = context.wrap_socket(server.socket, server_side=True)
    threading.Thread(target=server.serve_forever, daemon=True).start()
