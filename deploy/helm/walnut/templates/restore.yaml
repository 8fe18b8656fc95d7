{{- /* Fills the first volume of a release before it is installed. Part of a release, this could run again, or Helm could delete the claim. */}}
{{- with $from := (.Values.restore).from }}
{{- if include "walnut.seesCluster" $ }}
{{- fail "restore.from is only for 'helm template'; see \"Restoring\" in docs/operate/kubernetes.md" }}
{{- end }}
{{- $name := include "walnut.name" $ }}
{{- $job := include "walnut.backupAccess" (list $ $from) | fromYaml }}
{{- $args := concat $job.args (list (print "--peers=" (include "walnut.peers" $))) ($.Values.restore.options | default list) }}
{{- range include "walnut.settings" (list "" (include "walnut.config" $ | fromYaml)) | splitList "\n" }}
{{- if regexMatch "^(tier[.]|wal[.]|limits[.].*-size=)" . }}{{ $args = append $args (print "--set=" .) }}{{ end }}
{{- end }}
{{- $_ := set $job.mounts "/var/lib/walnut" (dict "persistentVolumeClaim" (dict "claimName" (printf "data-%s-0" $name))) }}
{{- range $volume, $secret := (include "walnut.tier" $ | fromYaml).secrets }}
{{- $_ := set $job.mounts (print "/etc/walnut-" $volume) (dict "secret" (dict "secretName" $secret "defaultMode" 288)) }}
{{- end }}
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-{{ $name }}-0
  labels: {{- include "walnut.selector" $ | nindent 4 }}
  annotations: {restored-from: {{ quote $from }}}
spec: {{- include "walnut.claimSpec" $ | nindent 2 }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-restore
  labels: {{- include "walnut.jobSelector" $ | nindent 4 }}
spec:
  backoffLimit: 0
  template: {{- include "walnut.jobTemplate" (merge (dict "root" $ "scripts" (list "restore.sh") "args" $args "large" true "owns" "/var/lib/walnut") $job) | nindent 4 }}
{{- end }}
