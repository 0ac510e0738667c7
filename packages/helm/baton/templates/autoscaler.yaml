{{- if .Values.autoscaling.enabled }}
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "baton.labels" . | nindent 4 }}
spec:
  scaleTargetRef:
    apiVersion: apps/v1
    kind: StatefulSet
    name: {{ .Release.Name }}
  minReplicas: {{ .Values.replicas | default 3 }}
  maxReplicas: {{ .Values.maxReplicas }}
  metrics:
    - type: External
      external:
        metric: {{ toJson .Values.autoscaling.metric }}
        # One pod for each node that is needed.
        target: {type: AverageValue, averageValue: "1"}
  behavior: {{ toJson .Values.autoscaling.behavior }}
{{- end }}
