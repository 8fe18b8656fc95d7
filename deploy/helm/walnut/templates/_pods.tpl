{{/* The default is not in values.yaml, because Helm would merge it into the user's value, and OpenShift needs the ids left out. */}}
{{- define "walnut.podSecurityContext" -}}
{{- if .Values.podSecurityContext -}}
{{ toYaml .Values.podSecurityContext }}
{{- else -}}
runAsNonRoot: true
runAsUser: 7420
runAsGroup: 7420
fsGroup: 7420
fsGroupChangePolicy: OnRootMismatch
seccompProfile: {type: RuntimeDefault}
{{- end }}
{{- end }}

{{/* A checksum that changes exactly when Kubernetes would restart the pods of the nodes. */}}
{{- define "walnut.templateChecksum" -}}
{{ (include (print .Template.BasePath "/statefulset.yaml") . | fromYaml).spec.template | toJson | sha256sum }}
{{- end }}

{{/* What the pods of nodes, hooks and tests have in common. */}}
{{- define "walnut.pod" -}}
automountServiceAccountToken: false
# Else Kubernetes makes up variables for services: WALNUT_CLIENT_PORT=tcp://... for one called walnut-client.
enableServiceLinks: false
securityContext: {{- include "walnut.podSecurityContext" . | nindent 2 }}
{{- with .Values.nodeSelector }}
nodeSelector: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
{{- with .Values.serviceAccountName }}
serviceAccountName: {{ quote . }}
{{- end }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- end }}

{{/*
Takes (dict "root" $ "scripts" (list FILE...) "env" (list ...)) and returns the spec of a pod that runs these scripts as an admin.
With "early", it runs before the release changes, when its secret may not exist yet.
*/}}
{{- define "walnut.jobPod" -}}
{{- $root := .root }}
{{- $security := include "walnut.security" $root | fromYaml -}}
restartPolicy: Never
{{ include "walnut.pod" $root }}
containers:
  - name: walnut
    image: {{ include "walnut.image" $root | quote }}
    imagePullPolicy: {{ $root.Values.image.pullPolicy }}
    command:
      - bash
      - -c
      - |
        {{- range .scripts }}
        {{- $root.Files.Get (print "scripts/" .) | trim | nindent 8 }}
        {{- end }}
    env:
      - name: WALNUT_ENDPOINTS
        value: {{ include "walnut.name" $root }}.{{ include "walnut.domain" $root }}:{{ $root.Values.ports.client }}
      - {name: WALNUT_CLIENT_HEAP, value: 128m}
      {{- if $security.secure }}
      - {name: WALNUT_CLIENT_TLS_DIR, value: /etc/walnut-admin}
      {{- end }}
      {{- with concat (.env | default list) ($root.Values.extraEnv | default list) }}
      {{- toYaml . | nindent 6 }}
      {{- end }}
    securityContext:
      allowPrivilegeEscalation: false
      readOnlyRootFilesystem: true
      capabilities: {drop: [ALL]}
    resources:
      requests: {cpu: 250m, memory: 256Mi}
      limits: {memory: 512Mi}
    terminationMessagePolicy: FallbackToLogsOnError
    volumeMounts:
      - {name: tmp, mountPath: /tmp}
      {{- if $security.secure }}
      - {name: admin, mountPath: /etc/walnut-admin, readOnly: true}
      {{- end }}
volumes:
  - name: tmp
    emptyDir: {}
  {{- if $security.secure }}
  - name: admin
    secret: {secretName: {{ quote $security.adminSecret }}, defaultMode: 288, optional: {{ .early | default false }}}
  {{- end }}
{{- end }}

{{/* Takes what walnut.jobPod takes, and "name", "hooks" and "seconds". Returns a job that runs resize.sh last. */}}
{{- define "walnut.hook" -}}
{{- $name := include "walnut.name" .root }}
{{- $env := list
    (dict "name" "NAME" "value" $name)
    (dict "name" "WANTED" "value" (include "walnut.peers" .root))
    (dict "name" "INSTALLED" "valueFrom" (dict "configMapKeyRef" (dict "name" (print $name "-members") "key" "peers" "optional" true)))
    (dict "name" "WANTED_TEMPLATE" "value" (include "walnut.templateChecksum" .root))
    (dict "name" "INSTALLED_TEMPLATE" "valueFrom" (dict "configMapKeyRef" (dict "name" (print $name "-members") "key" "template" "optional" true))) -}}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-{{ .name }}
  labels:
    {{- include "walnut.labels" .root | nindent 4 }}
  annotations:
    helm.sh/hook: {{ .hooks }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 0
  activeDeadlineSeconds: {{ .seconds }}
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      labels:
        {{- include "walnut.jobSelector" .root | nindent 8 }}
    spec:
      {{- include "walnut.jobPod" (set . "env" $env) | nindent 6 }}
{{- end }}
