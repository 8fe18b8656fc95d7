{{- /* Before the pods change, these hooks check that the change is safe, and change the members. They end before Helm's default timeout. */}}
{{- $name := include "walnut.name" . }}
{{- $security := include "walnut.security" . | fromYaml }}

{{- $scripts := list "check-config.sh" "rollout.sh" "resize.sh" }}
{{- if .Release.IsUpgrade }}
{{- if not (lookup "apps/v1" "StatefulSet" .Release.Namespace $name | dig "spec" "replicas" 1) }}
{{- $scripts = without $scripts "rollout.sh" }}
{{- else }}
{{- include "walnut.requireReadyPods" . }}
{{- end }}
{{- end }}

{{- $candidate := print $name "-candidate" }}
{{- $secrets := dict "config" $candidate "access" ($security.access.existingSecret | default $candidate) }}
{{- with $security.tls.existingSecret }}{{ $_ := set $secrets "tls" . }}{{ end }}
{{- $named := list $security.tls.existingSecret $security.tls.adminSecret $security.access.existingSecret }}
{{- range .Values.extraVolumes }}
{{- if not (.secret).optional }}{{ $named = append $named (.secret).secretName }}{{ end }}
{{- end }}
{{- range (include "walnut.tier" . | fromYaml).secrets | values | concat $named | compact }}
{{- $_ := set $secrets (print "secrets/" .) . }}
{{- end }}
{{- $mounts := dict }}
{{- range $path, $secret := $secrets }}
{{- $source := dict "secretName" $secret "defaultMode" 288 "optional" (ne $secret $candidate) }}
{{- $_ := set $mounts (print "/candidate/" $path) (dict "secret" $source) }}
{{- end }}
{{- $env := list (dict "name" "ACCEPT_RISK" "value" (.Values.acceptRisk | default "")) (dict "name" "CANDIDATE" "value" "/candidate") }}
{{- if not $security.secure }}
{{- $env = append $env (dict "name" "PLAINTEXT" "value" "true") }}
{{- end }}
{{- $job := dict "root" . "admin" "optional" "seconds" 280 "mounts" $mounts "env" $env }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $candidate }}
  labels:
    {{- include "walnut.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-upgrade,pre-rollback
    helm.sh/hook-weight: "-1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
data:
  walnut.yaml: {{ include "walnut.config" . | b64enc }}
  {{- include "walnut.accessFiles" . | nindent 2 }}
---
{{ include "walnut.hook" (merge (dict "name" "resize" "hooks" "pre-upgrade" "scripts" $scripts) $job) }}
{{- if include "walnut.seesCluster" . }}
---
# A rollback runs the hooks of the revision that it returns to. That may be one that was refused.
{{ include "walnut.hook" (merge (dict "name" "rollback" "hooks" "pre-rollback" "scripts" (list "check-config.sh" "rollback.sh" "rollout.sh" "resize.sh")) $job) }}
{{- end }}
