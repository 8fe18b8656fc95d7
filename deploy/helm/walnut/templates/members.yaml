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
# Apart from the configuration, so that scaling restarts no pod. A node needs the list only to find its cluster when it starts.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-members
  labels:
    {{- include "walnut.labels" . | nindent 4 }}
data:
  peers: {{ include "walnut.peers" . | quote }}
  template: {{ include "walnut.templateChecksum" . | quote }}
---
# Before the pods change, checks that restarting them is safe, and changes the members. It ends before Helm's default timeout.
# Every revision has this job, because a rollback runs the hooks of the revision that it returns to.
{{ include "walnut.hook" (dict "root" . "name" "resize" "hooks" "pre-upgrade,pre-rollback" "seconds" 280 "scripts" (list "rollout.sh" "resize.sh") "early" true) }}
