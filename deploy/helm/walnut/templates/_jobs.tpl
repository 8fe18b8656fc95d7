{{/*
Returns the spec of a pod that runs scripts. Takes a dict:
  root, scripts   $, and the names of the files
  args, env       for the container
  mounts          the sources of volumes, by path
  admin           "required" or "optional" mounts the admin's certificate
  account         a service account in place of serviceAccountName
  large           gives it the resources, the machines and the extra volumes of a node
  owns            the path of a volume for persistence.takeOwnership
*/}}
{{- define "walnut.jobPod" -}}
{{- $root := .root }}
{{- $security := include "walnut.security" $root | fromYaml }}
{{- $mounts := merge (dict "/tmp" (dict "emptyDir" dict)) (.mounts | default dict) }}
{{- $admin := and .admin $security.secure }}
{{- if $admin }}
{{- $secret := dict "secretName" $security.adminSecret "defaultMode" 288 "optional" (eq .admin "optional") }}
{{- $_ := set $mounts "/etc/walnut-admin" (dict "secret" $secret) }}
{{- end -}}
restartPolicy: Never
{{ include "walnut.pod" $root }}
{{- with .account | default $root.Values.serviceAccountName }}
serviceAccountName: {{ quote . }}
{{- end }}
{{- with and .large ($root.Values.affinity).nodeAffinity }}
affinity:
  nodeAffinity: {{- toYaml . | nindent 4 }}
{{- end }}
{{- if and .owns $root.Values.persistence.takeOwnership }}
initContainers: {{- include "walnut.takeOwnership" (list $root (include "walnut.volumeName" .owns)) | nindent 2 }}
{{- end }}
containers:
  - name: walnut
    image: {{ include "walnut.image" $root | quote }}
    imagePullPolicy: {{ $root.Values.image.pullPolicy }}
    command: {{- include "walnut.command" (prepend .scripts $root) | nindent 6 }}
    {{- with .args }}
    args: {{- toYaml . | nindent 6 }}
    {{- end }}
    env:
      - {name: NAME, value: {{ include "walnut.name" $root }}}
      - name: WALNUT_ENDPOINTS
        value: {{ include "walnut.name" $root }}.{{ include "walnut.domain" $root }}:{{ $root.Values.ports.client }}
      - {name: WALNUT_CLIENT_HEAP, value: {{ ternary "128m" ($root.Values.heap | default "768m") (not .large) }}}
      {{- if $admin }}
      - {name: WALNUT_CLIENT_TLS_DIR, value: /etc/walnut-admin}
      {{- end }}
      {{- with concat (.env | default list) ($root.Values.extraEnv | default list) }}
      {{- toYaml . | nindent 6 }}
      {{- end }}
    securityContext: {{ include "walnut.containerSecurity" . }}
    resources:
      {{- if .large }}
      {{- toYaml $root.Values.resources | nindent 6 }}
      {{- else }}
      requests: {cpu: 250m, memory: 256Mi}
      limits: {memory: 512Mi}
      {{- end }}
    terminationMessagePolicy: FallbackToLogsOnError
    volumeMounts:
      {{- range $path, $source := $mounts }}
      - {name: {{ include "walnut.volumeName" $path }}, mountPath: {{ quote $path }}}
      {{- end }}
      {{- with and .large $root.Values.extraVolumeMounts }}
      {{- toYaml . | nindent 6 }}
      {{- end }}
volumes:
  {{- range $path, $source := $mounts }}
  - name: {{ include "walnut.volumeName" $path }}
    {{- toYaml $source | nindent 4 }}
  {{- end }}
  {{- with and .large $root.Values.extraVolumes }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- end }}

{{/* Takes a path. */}}
{{- define "walnut.volumeName" -}}
{{ base . | replace "." "-" | trunc 40 }}-{{ sha256sum . | trunc 6 }}
{{- end }}

{{/* Takes what walnut.jobPod takes, and returns the pod template of a job. */}}
{{- define "walnut.jobTemplate" -}}
metadata:
  labels: {{- include "walnut.jobSelector" .root | nindent 4 }}
spec: {{- include "walnut.jobPod" . | nindent 2 }}
{{- end }}

{{/* Takes what walnut.jobPod takes, and "name", "hooks" and "seconds". Returns a job that knows the members before and after a change. */}}
{{- define "walnut.hook" -}}
{{- $name := include "walnut.name" .root }}
{{- $members := include "walnut.members" .root | fromYaml }}
{{- $env := .env | default list }}
{{- range $suffix, $key := dict "" "peers" "_TEMPLATE" "template" "_IDENTITY" "identity" "_ISSUER" "issuer" "_VOLUME" "volume" }}
{{- $installed := dict "configMapKeyRef" (dict "name" (print $name "-members") "key" $key "optional" true) }}
{{- $env = append $env (dict "name" (print "WANTED" $suffix) "value" (get $members $key)) }}
{{- $env = append $env (dict "name" (print "INSTALLED" $suffix) "valueFrom" $installed) }}
{{- end -}}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-{{ .name }}
  labels:
    {{- include "walnut.labels" .root | nindent 4 }}
  annotations:
    helm.sh/hook: {{ .hooks }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  activeDeadlineSeconds: {{ .seconds }}
  ttlSecondsAfterFinished: 86400
  template: {{- include "walnut.jobTemplate" (set . "env" $env) | nindent 4 }}
{{- end }}
