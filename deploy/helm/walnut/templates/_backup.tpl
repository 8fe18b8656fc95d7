{{/* Takes (list $ CLUSTER_ID). Returns the "args", "env" and "mounts" with which a job reaches the backups of that cluster. */}}
{{- define "walnut.backupAccess" -}}
{{- $values := (first .).Values }}
{{- $location := ($values.backup).location | required "restore.from needs backup.location" | trimSuffix "/" }}
{{- $store := merge (deepCopy $values.backup) ($values.tier | default dict) }}
{{- $env := list }}
{{- $mounts := dict }}
{{- $options := list }}
{{- if hasPrefix "pvc://" $location }}
{{- $_ := set $mounts "/mnt/walnut-backups" (dict "persistentVolumeClaim" (dict "claimName" (trimPrefix "pvc://" $location))) }}
{{- $location = "/mnt/walnut-backups" }}
{{- else if hasPrefix "s3://" $location }}
{{- $options = list (print "--s3-credentials=" (ternary ($store.credentials | default "static") "static" (empty $values.backup.credentialsSecret))) }}
{{- range $variable, $value := dict "AWS_REGION" $store.region "AWS_ENDPOINT_URL" $store.endpoint }}
{{- with $value }}{{ $env = append $env (dict "name" $variable "value" .) }}{{ end }}
{{- end }}
{{- with $secret := $store.credentialsSecret }}
{{- range list "AWS_ACCESS_KEY_ID" "AWS_SECRET_ACCESS_KEY" }}
{{- $env = append $env (dict "name" . "valueFrom" (dict "secretKeyRef" (dict "name" $secret "key" .))) }}
{{- end }}
{{- end }}
{{- with $store.caSecret }}
{{- $_ := set $mounts "/etc/walnut-backup-ca" (dict "secret" (dict "secretName" . "defaultMode" 288)) }}
{{- $env = append $env (dict "name" "AWS_CA_BUNDLE" "value" "/etc/walnut-backup-ca/ca.crt") }}
{{- end }}
{{- end }}
{{- with $store.encryptionSecret }}
{{- $_ := set $mounts "/etc/walnut-backup-keys" (dict "secret" (dict "secretName" . "defaultMode" 288)) }}
{{- $options = append $options "--key-file=/etc/walnut-backup-keys/keys.json" }}
{{- end }}
{{- dict "args" (prepend $options (print $location "/" (last .))) "env" $env "mounts" $mounts | toYaml }}
{{- end }}
