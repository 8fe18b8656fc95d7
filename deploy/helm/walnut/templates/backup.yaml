{{- if (.Values.backup).location }}
{{- $job := include "walnut.backupAccess" (list . (include "walnut.clusterId" .)) | fromYaml }}
{{- $_ := set $job "env" (append $job.env (dict "name" "KEEP" "value" (.Values.backup.keep | default 7 | int | toString))) }}
{{- $_ := set $job "owns" (ternary "/mnt/walnut-backups" "" (hasKey $job.mounts "/mnt/walnut-backups")) }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ include "walnut.name" . | trunc 45 }}-backup
  labels: {{- include "walnut.labels" . | nindent 4 }}
spec:
  schedule: {{ .Values.backup.schedule | default "0 3 * * *" | quote }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 3
      # A job that cannot start must not hold up the later ones. The next one reuses what this one has copied.
      activeDeadlineSeconds: 82800
      template: {{- include "walnut.jobTemplate" (merge (dict "root" . "scripts" (list "backup.sh") "admin" "required" "large" true) $job) | nindent 8 }}
{{- end }}
