{{- $policy := .Values.networkPolicy | default dict }}
{{- if $policy.enabled }}
{{- /* An empty list of peers would admit everyone. */}}
{{- $namespace := list (dict "podSelector" dict) }}
{{- $kafka := include "walnut.kafka" . | fromYaml }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "walnut.name" . }}
  labels:
    {{- include "walnut.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "walnut.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: {{ .Values.ports.peer }}}, {port: {{ .Values.ports.client }}}, {port: {{ .Values.ports.http }}}]
      from:
        - podSelector:
            matchLabels:
              {{- include "walnut.selector" . | nindent 14 }}
    - ports:
        {{- range list .Values.ports.client $kafka.port $kafka.externalPort (include "walnut.restPort" .) | compact }}
        - port: {{ . }}
        {{- end }}
      from:
        - podSelector:
            matchLabels:
              {{- include "walnut.jobSelector" . | nindent 14 }}
        {{- $policy.clientsFrom | default $namespace | toYaml | nindent 8 }}
    - ports: [{port: {{ .Values.ports.http }}}]
      from:
        {{- $policy.httpFrom | default $namespace | toYaml | nindent 8 }}
{{- end }}
