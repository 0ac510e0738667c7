{{/*
What outlasts an uninstall, as the annotations of the release's Service:

  baton/replicas  the number of pods that Helm has set last
  baton/volumes   the number of volumes then; 0 if an autoscaler may have changed the number of pods
  baton/founded   whether a cluster has run, so that empty volumes must not found another
*/}}
{{- define "baton.record" -}}
{{- $set := include "baton.lookup" (list . "apps/v1" "StatefulSet" .Release.Name) | fromJson }}
{{- $kept := include "baton.lookup" (list . "v1" "Service" .Release.Name) | fromJson | dig "metadata" "annotations" dict }}
{{- $volumes := 0 }}
{{- range until (max .Values.maxReplicas (get $kept "baton/maxReplicas") | int) }}
{{- if include "baton.lookup" (list $ "v1" "PersistentVolumeClaim" (printf "data-%s-%d" $.Release.Name .)) | fromJson }}
{{- $volumes = add1 . }}
{{- end }}
{{- end }}

{{- $replicas := .Values.replicas | default 3 | int }}
{{- if not $set }}
{{- /* Any pod that ran last may hold a vote. If their number is not known, each volume gets its pod. */}}
{{- $former := get $kept "baton/replicas" | int }}
{{- $isKnown := and (gt $former 0) (le $volumes (get $kept "baton/volumes" | int)) }}
{{- $replicas = max $replicas (ternary $former $volumes $isKnown) }}
{{- else if or .Values.autoscaling.enabled (not .Values.replicas) }}
{{- $replicas = dig "spec" "replicas" $replicas $set | int }}
{{- if .Values.autoscaling.enabled }}
{{- $replicas = min $replicas .Values.maxReplicas }}
{{- end }}
{{- end }}
{{- if gt (max $replicas .Values.replicas) (int .Values.maxReplicas) }}
{{- fail (printf "%d nodes are more than maxReplicas; nothing has changed. Create the Secrets of the further nodes, and raise maxReplicas" (max $replicas .Values.replicas)) }}
{{- end }}

{{- $runs := gt (dig "status" "readyReplicas" 0 $set | int) 0 }}
{{- $hasLostVolumes := and (hasKey $kept "baton/replicas") (not $set) (eq $volumes 0) }}
baton/replicas: {{ quote $replicas }}
baton/maxReplicas: {{ quote .Values.maxReplicas }}
baton/volumes: {{ ternary 0 (max $volumes $replicas) (eq .Values.autoscaling.enabled true) | quote }}
baton/founded: {{ or $runs $hasLostVolumes (eq (get $kept "baton/founded") "true") | quote }}
{{- end }}
