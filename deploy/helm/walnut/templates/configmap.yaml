apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "walnut.name" . }}
  labels:
    {{- include "walnut.labels" . | nindent 4 }}
data:
  start.sh: |
    {{- .Files.Get "scripts/start.sh" | trim | nindent 4 }}
  # The node's id and the list of members come from the environment: see the StatefulSet.
  walnut.yaml: |
    {{- $base := dict
        "cluster" (dict "id" (.Values.clusterId | default (printf "%s-%s" .Release.Namespace .Release.Name)))
        "client" (dict "port" .Values.ports.client)
        "peer" (dict "port" .Values.ports.peer)
        "http" (dict "port" .Values.ports.http) }}
    {{- with include "walnut.restPort" . }}
    {{- $_ := set $base "rest" (dict "port" (int .)) }}
    {{- /* Without TLS, a node accepts only the host names that it knows. */}}
    {{- $name := include "walnut.name" $ }}
    {{- $qualified := print $name "." $.Release.Namespace }}
    {{- $_ := set $base.http "hosts" (list $name $qualified (print $qualified ".svc") (print $name "." (include "walnut.domain" $)) | join ",") }}
    {{- end }}
    {{- with (include "walnut.kafka" . | fromYaml).port }}
    {{- $_ := set $base "kafka" (dict "port" .) }}
    {{- end }}
    {{- with (include "walnut.tier" . | fromYaml).config }}
    {{- $_ := set $base "tier" . }}
    {{- end }}
    {{- $security := include "walnut.security" . | fromYaml }}
    {{- if or $security.secure $security.allowPlaintext }}
    {{- $_ := set $base "config" (dict "version" 2) }}
    {{- $_ := set $base "tls" (ternary (dict "dir" "/etc/walnut-tls") (dict "allow-plaintext" true) $security.secure) }}
    {{- end }}
    {{- if $security.accessSecret }}
    {{- $_ := set $base "access" (dict "file" "/etc/walnut-access/access.yaml") }}
    {{- end }}
    {{- mergeOverwrite $base (deepCopy .Values.config) | toYaml | nindent 4 }}
