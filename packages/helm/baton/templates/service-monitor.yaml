{{- if (.Values.serviceMonitor).enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ .Release.Name }}
  labels: {{ merge (include "baton.labels" . | fromYaml) (.Values.serviceMonitor.labels | default dict) | toJson }}
spec:
  # Each pod has one such Service, also while it is not ready.
  selector:
    matchLabels: {{- include "baton.selector" . | nindent 6 }}
      app.kubernetes.io/component: node
  endpoints:
    - port: http
      interval: {{ .Values.serviceMonitor.interval | default "15s" }}
      # The alerts and dashboards rely on these labels.
      relabelings:
        - {action: replace, targetLabel: job, replacement: baton}
        - {action: replace, targetLabel: cluster, replacement: {{ printf "%s/%s" .Release.Namespace .Release.Name | quote }}}
        - {action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name], replacement: "${1}.{{ .Release.Namespace }}.svc:6656"}
{{- end }}
