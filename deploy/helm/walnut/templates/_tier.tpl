{{/* Returns "config", the section `tier` of walnut.yaml, and "secrets", the secrets to mount at /etc/walnut-VOLUME by volume. */}}
{{- define "walnut.tier" -}}
{{- $values := .Values.tier | default dict }}
{{- $config := dict }}
{{- $s3 := dict }}
{{- $secrets := dict }}
{{- with $values.location }}
{{- $_ := set $config "location" . }}
{{- end }}
{{- range $key := list "region" "endpoint" "credentials" }}
{{- with get $values $key }}
{{- $_ := set $s3 $key . }}
{{- end }}
{{- end }}
{{- with $values.credentialsSecret }}
{{- if ne ($values.credentials | default "static") "static" }}
{{- fail (printf "tier.credentials is %s, which does not use tier.credentialsSecret; remove one of them" $values.credentials) }}
{{- end }}
{{- $_ := set $secrets "tier-credentials" . }}
{{- $_ := set $s3 "access-key-file" "/etc/walnut-tier-credentials/AWS_ACCESS_KEY_ID" }}
{{- $_ := set $s3 "secret-key-file" "/etc/walnut-tier-credentials/AWS_SECRET_ACCESS_KEY" }}
{{- end }}
{{- with $values.caSecret }}
{{- $_ := set $secrets "tier-ca" . }}
{{- $_ := set $s3 "ca" "/etc/walnut-tier-ca/ca.crt" }}
{{- end }}
{{- with $values.encryptionSecret }}
{{- $_ := set $secrets "tier-keys" . }}
{{- $_ := set $config "encryption" (dict "key-file" "/etc/walnut-tier-keys/keys.json") }}
{{- end }}
{{- with $s3 }}
{{- $_ := set $config "s3" . }}
{{- end }}
{{- toYaml (dict "config" $config "secrets" $secrets) }}
{{- end }}
