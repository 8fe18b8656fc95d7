{{/* The port for records over HTTP, or nothing if it is off. */}}
{{- define "walnut.restPort" -}}
{{- if (.Values.rest).enabled }}{{ .Values.ports.rest | default 7425 }}{{ end }}
{{- end }}
