{{- /* Rendering cannot keep keys that it cannot look up, so a job creates the secrets in the cluster. */}}
{{- if eq (include "walnut.issuer" .) "job" }}
{{- $name := include "walnut.name" . }}
{{- if include "walnut.installed" (list . "Secret" (print $name "-ca")) | fromJson | dig "metadata" "annotations" "meta.helm.sh/release-name" "" }}
{{- fail "tls.issuedBy is job, but Helm has created the CA, and would delete it. Leave tls.issuedBy empty" }}
{{- end }}
{{- $account := print $name "-issuer" }}
{{- $tls := (include "walnut.security" . | fromYaml).tls }}
{{- $subjects := list }}
{{- $secrets := list (print $name "-ca") }}
{{- range $suffix, $subject := include "walnut.certificates" . | fromYaml }}
{{- $names := list }}
{{- range $subject.hosts }}{{ $names = append $names (print "DNS:" .) }}{{ end }}
{{- range $subject.ips }}{{ $names = append $names (print "IP:" .) }}{{ end }}
{{- $checksum := list $subject $tls.days $tls.revision | toJson | sha256sum }}
{{- $subjects = append $subjects (list $suffix $checksum $subject.who (join "," $names) | join " " | trim) }}
{{- $secrets = append $secrets (print $name "-" $suffix) }}
{{- end }}
{{- $env := list
    (dict "name" "NAMESPACE" "value" .Release.Namespace)
    (dict "name" "DAYS" "value" (toString $tls.days))
    (dict "name" "SUBJECTS" "value" (join "\n" $subjects)) }}
{{- $mounts := dict "/var/run/api" (include "walnut.apiAccess" . | fromYaml) }}
{{- $template := include "walnut.jobTemplate" (dict "root" . "scripts" (list "api.sh" "issue.sh") "env" $env "mounts" $mounts "account" $account) }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $account }}
  labels: {{- include "walnut.labels" . | nindent 4 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $account }}
  labels: {{- include "walnut.labels" . | nindent 4 }}
rules:
  - {apiGroups: [""], resources: [secrets], verbs: [create]}
  - {apiGroups: [""], resources: [secrets], verbs: [get, update], resourceNames: {{ toJson $secrets }}}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $account }}
  labels: {{- include "walnut.labels" . | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $account }}}
subjects: [{kind: ServiceAccount, name: {{ $account }}, namespace: {{ quote .Release.Namespace }}}]
---
# A job cannot be changed, so its name changes with its contents.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-issue-{{ sha256sum $template | trunc 6 }}
  labels: {{- include "walnut.labels" . | nindent 4 }}
spec:
  template: {{- $template | nindent 4 }}
{{- end }}
