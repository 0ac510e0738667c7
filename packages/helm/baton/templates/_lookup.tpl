{{/* Returns an object of the namespace as JSON, or {}. Takes the root, the API version, the kind and the name. */}}
{{- define "baton.lookup" -}}
{{- lookup (index . 1) (index . 2) (first .).Release.Namespace (last .) | toJson }}
{{- end }}
