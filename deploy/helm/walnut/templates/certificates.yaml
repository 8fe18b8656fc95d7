{{- $name := include "walnut.name" . }}
{{- $tls := (include "walnut.security" . | fromYaml).tls }}
{{- if $tls.issuerRef }}
{{- range $suffix, $subject := include "walnut.certificates" . | fromYaml }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}-{{ $suffix }}
  labels:
    {{- include "walnut.labels" $ | nindent 4 }}
spec:
  secretName: {{ $name }}-{{ $suffix }}
  issuerRef: {{- toYaml $tls.issuerRef | nindent 4 }}
  commonName: {{ quote $subject.who }}
  duration: {{ mul $tls.days 24 }}h
  privateKey: {algorithm: ECDSA, size: 256, encoding: PKCS8, rotationPolicy: Always}
  {{- if $subject.hosts }}
  usages: [digital signature, client auth, server auth]
  dnsNames: {{- toYaml $subject.hosts | nindent 4 }}
  ipAddresses: {{- toYaml $subject.ips | nindent 4 }}
  {{- else }}
  usages: [digital signature, client auth]
  {{- end }}
{{- end }}
{{- end }}
