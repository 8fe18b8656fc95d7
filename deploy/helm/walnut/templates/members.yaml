{{- $name := include "walnut.name" . }}
{{- /* The first chart has this list in its pods, and its nodes cannot change members. */}}
{{- if .Release.IsUpgrade }}
{{- range lookup "apps/v1" "StatefulSet" .Release.Namespace $name | dig "spec" "template" "spec" "containers" list }}
{{- range .env }}
{{- if and (eq .name "WALNUT_PEERS") .value }}
{{- $installed := splitList "," .value | len }}
{{- if ne $installed (include "walnut.replicas" $ | int) }}
{{- fail (printf "the installed chart cannot scale. Upgrade with replicaCount=%d first, and change it in a second upgrade" $installed) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- with include "walnut.installed" (list . "ConfigMap" $name) | fromJson | dig "data" "walnut.yaml" "" }}
{{- $installed := fromYaml . | include "walnut.identity" }}
{{- $wanted := include "walnut.config" $ | fromYaml | include "walnut.identity" }}
{{- if ne $installed $wanted }}
{{- fail (printf "found %s, but the members have stored %s. Keep the stored values" $wanted $installed) }}
{{- end }}
{{- end }}
# Apart from the configuration, so that scaling restarts no pod. A node needs the list only to find its cluster when it starts.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-members
  labels:
    {{- include "walnut.labels" . | nindent 4 }}
data: {{- include "walnut.members" . | nindent 2 }}
