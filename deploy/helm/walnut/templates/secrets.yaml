{{- $name := include "walnut.name" . }}
{{- $security := include "walnut.security" . | fromYaml }}
{{- $tls := $security.tls }}
{{- if eq (include "walnut.issuer" .) "helm" }}
{{- $ca := (include "walnut.installed" (list $ "Secret" (print $name "-ca")) | fromJson).data }}
{{- if not $ca }}
{{- $new := genCA (print "Walnut CA " (randAlphaNum 8)) 3650 }}
{{- $ca = dict "ca.crt" (b64enc $new.Cert) "ca.key" (b64enc $new.Key) }}
{{- end }}
---
# No pod mounts this secret.
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}-ca
  labels:
    {{- include "walnut.labels" . | nindent 4 }}
data: {{- toYaml $ca | nindent 2 }}

{{- range $suffix, $subject := include "walnut.certificates" . | fromYaml }}
{{- /* Helm cannot read a certificate, so a checksum tells whether the installed one was issued from the same values. */}}
{{- $checksum := list (get $ca "ca.crt") $subject $tls.days $tls.revision | toJson | sha256sum }}
{{- $installed := include "walnut.installed" (list $ "Secret" (print $name "-" $suffix)) | fromJson }}
{{- $data := $installed.data }}
{{- if ne $checksum (dig "metadata" "annotations" "checksum/certificate" "" $installed) }}
{{- $new := buildCustomCert (get $ca "ca.crt") (get $ca "ca.key") | genSignedCert $subject.who $subject.ips $subject.hosts (int $tls.days) }}
{{- $data = dict "ca.crt" (get $ca "ca.crt") "tls.crt" (b64enc $new.Cert) "tls.key" (b64enc $new.Key) }}
{{- end }}
---
apiVersion: v1
kind: Secret
type: kubernetes.io/tls
metadata:
  name: {{ $name }}-{{ $suffix }}
  labels:
    {{- include "walnut.labels" $ | nindent 4 }}
  annotations:
    checksum/certificate: {{ $checksum | quote }}
data: {{- toYaml $data | nindent 2 }}
{{- end }}
{{- end }}

{{- if $security.access.rules }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $security.accessSecret }}
  labels:
    {{- include "walnut.labels" . | nindent 4 }}
data: {{- include "walnut.accessFiles" . | nindent 2 }}
{{- end }}
