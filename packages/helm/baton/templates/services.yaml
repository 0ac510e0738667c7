# All Services outlast an uninstall, so that switches and clients keep their addresses.
# This one leads to the API of any node that is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "baton.labels" . | nindent 4 }}
  annotations: {{- include "baton.record" . | trim | nindent 4 }}
    helm.sh/resource-policy: keep
spec:
  selector: {{- include "baton.selector" . | nindent 4 }}
  ports:
    - {name: admin, port: 6655}
    - {name: http, port: 6656}
{{- range until (int .Values.maxReplicas) }}
{{- $pod := printf "%s-%d" $.Release.Name . }}
{{- $own := get ($.Values.openflow.nodes | default dict) $pod | default dict }}
---
# For other nodes. A pod's own address changes at a restart, and DNS would keep the old one for up to 30 s.
apiVersion: v1
kind: Service
metadata:
  name: {{ $pod }}
  labels: {{- include "baton.labels" $ | nindent 4 }}
    app.kubernetes.io/component: node
  annotations: {helm.sh/resource-policy: keep}
spec:
  publishNotReadyAddresses: true
  selector:
    statefulset.kubernetes.io/pod-name: {{ $pod }}
  ports:
    - {name: openflow, port: 6653}
    - {name: peer, port: 6654}
    - {name: admin, port: 6655}
    - {name: http, port: 6656}
---
# For switches. A restarted node is ready only after they have connected again.
apiVersion: v1
kind: Service
metadata:
  name: {{ $pod }}-openflow
  labels: {{- include "baton.labels" $ | nindent 4 }}
    app.kubernetes.io/component: openflow
  annotations: {{ merge (dict "helm.sh/resource-policy" "keep") ($own.annotations | default dict) ($.Values.openflow.annotations | default dict) | toJson }}
spec:
  type: {{ $.Values.openflow.type }}
  {{- with $own.clusterIP }}
  clusterIP: {{ quote . }}
  {{- end }}
  publishNotReadyAddresses: true
  selector:
    statefulset.kubernetes.io/pod-name: {{ $pod }}
  ports:
    - {name: openflow, port: 6653 {{- with $own.nodePort }}, nodePort: {{ . }}{{ end }}}
{{- end }}
