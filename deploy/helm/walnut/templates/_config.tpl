{{/* The walnut.yaml of the nodes. */}}
{{- define "walnut.config" -}}
{{- $base := dict
    "cluster" (dict "id" (include "walnut.clusterId" .))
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
{{- range include "walnut.settings" (list "" .Values.config) | splitList "\n" }}
{{- $setting := splitn "=" 2 . }}
{{- $section := trimSuffix ".port" $setting._0 }}
{{- $port := dig $section "port" "" $base | toString }}
{{- if and $port (hasSuffix ".port" $setting._0) (ne $port $setting._1) }}
{{- fail (printf "Found config.%s, but the services and probes use port %s. Set ports.%s instead." . $port $section) }}
{{- end }}
{{- end }}
{{- mergeOverwrite $base (deepCopy .Values.config) | toYaml }}
{{- end }}

{{/* Takes a parsed walnut.yaml, and returns the settings that the members store, and that therefore cannot change. */}}
{{- define "walnut.identity" -}}
clusterId={{ dig "cluster" "id" "" . }} ports.client={{ dig "client" "port" "" . }} ports.peer={{ dig "peer" "port" "" . }}
{{- end }}

{{/* The data of the ConfigMap NAME-members. */}}
{{- define "walnut.members" -}}
peers: {{ include "walnut.peers" . | quote }}
template: {{ include "walnut.templateChecksum" . | quote }}
identity: {{ include "walnut.config" . | fromYaml | include "walnut.identity" | quote }}
volume: {{ printf "persistence.size=%s storageClassName=%s" .Values.persistence.size (.Values.persistence.storageClassName | default "") | quote }}
{{- $security := include "walnut.security" . | fromYaml }}
issuer: {{ ternary (coalesce $security.tls.existingSecret ($security.tls.issuerRef).name "the chart's CA") "none" $security.secure | quote }}
{{- end }}

{{/* Takes (list PREFIX SECTION) and returns a line KEY=VALUE for each setting. */}}
{{- define "walnut.settings" -}}
{{- range $key, $value := last . }}
{{- if kindIs "map" $value }}
{{- include "walnut.settings" (list (print (first $) $key ".") $value) }}
{{- else }}
{{ first $ }}{{ $key }}={{ ternary $value (toJson $value) (kindIs "string" $value) }}
{{- end }}
{{- end }}
{{- end }}
