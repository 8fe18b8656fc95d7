{{- $name := include "walnut.name" . }}
{{- $security := include "walnut.security" . | fromYaml }}
{{- $monitor := (.Values.metrics).serviceMonitor | default dict }}
{{- $rule := (.Values.metrics).prometheusRule | default dict }}
{{- $dashboard := (.Values.metrics).dashboard | default dict }}
{{- if $monitor.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  labels:
    {{- merge (include "walnut.labels" . | fromYaml) ($monitor.labels | default dict) | toYaml | nindent 4 }}
spec:
  jobLabel: app.kubernetes.io/instance
  # Only this service lists every pod, and each of them once.
  selector:
    matchLabels:
      {{- include "walnut.selector" . | nindent 6 }}
      app.kubernetes.io/component: headless
  endpoints:
    - port: http
      path: /metrics
      interval: {{ $monitor.interval | default "15s" }}
      # A pod keeps its name over a restart, but not its address.
      relabelings:
        - {action: replace, sourceLabels: [__meta_kubernetes_pod_name], targetLabel: instance}
      {{- if $security.secure }}
      {{- $secret := $monitor.tlsSecret | default (print $name "-client-prometheus") | quote }}
      scheme: https
      tlsConfig:
        serverName: {{ $name }}.{{ include "walnut.domain" . }}
        ca: {secret: {name: {{ $secret }}, key: ca.crt}}
        cert: {secret: {name: {{ $secret }}, key: tls.crt}}
        keySecret: {name: {{ $secret }}, key: tls.key}
      {{- end }}
{{- end }}
{{- if $rule.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  labels:
    {{- merge (include "walnut.labels" . | fromYaml) ($rule.labels | default dict) | toYaml | nindent 4 }}
spec:
  {{- .Files.Get "files/alerts.yaml" | required "files/alerts.yaml is missing from the chart" | replace "docs/operate/runbooks.md" ($rule.runbookUrl | default "docs/operate/runbooks.md") | nindent 2 }}
{{- end }}
{{- if $dashboard.enabled }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-dashboard
  labels:
    {{- merge (include "walnut.labels" . | fromYaml) ($dashboard.labels | default (dict "grafana_dashboard" "1")) | toYaml | nindent 4 }}
data:
  walnut.json: |
    {{- .Files.Get "files/dashboard.json" | required "files/dashboard.json is missing from the chart" | nindent 4 }}
{{- end }}
