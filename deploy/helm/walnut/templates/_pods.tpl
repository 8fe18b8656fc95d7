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
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- end }}

{{- define "walnut.containerSecurity" -}}
{allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
{{- end }}

{{/* Takes (list $ FILE...) and returns the command that runs these scripts as one. */}}
{{- define "walnut.command" -}}
- bash
- -c
- |
  {{- range rest . }}
  {{- (first $).Files.Get (print "scripts/" .) | trim | nindent 2 }}
  {{- end }}
- {{ last . }}
{{- end }}

{{/* The source of the volume that api.sh expects at /var/run/api. */}}
{{- define "walnut.apiAccess" -}}
projected:
  sources:
    - serviceAccountToken: {path: token, expirationSeconds: 600}
    - configMap: {name: kube-root-ca.crt}
{{- end }}

{{/* The init container for persistence.takeOwnership. Takes (list $ VOLUME). */}}
{{- define "walnut.takeOwnership" -}}
{{- $root := first . }}
{{- $ids := include "walnut.podSecurityContext" $root | fromYaml }}
{{- if not $ids.runAsUser }}
{{- fail "persistence.takeOwnership needs to know the node's user. Set podSecurityContext.runAsUser, or turn takeOwnership off" }}
{{- end -}}
- name: take-ownership
  image: {{ include "walnut.image" $root | quote }}
  imagePullPolicy: {{ $root.Values.image.pullPolicy }}
  command: [chown, "{{ int64 $ids.runAsUser }}{{ with $ids.runAsGroup }}:{{ int64 . }}{{ end }}", /var/lib/walnut]
  securityContext:
    runAsNonRoot: false
    runAsUser: 0
    allowPrivilegeEscalation: false
    readOnlyRootFilesystem: true
    capabilities: {drop: [ALL], add: [CHOWN]}
  volumeMounts:
    - {name: {{ last . }}, mountPath: /var/lib/walnut}
{{- end }}

{{- define "walnut.claimSpec" -}}
accessModes: [ReadWriteOnce]
volumeMode: Filesystem
{{- with .Values.persistence.storageClassName }}
storageClassName: {{ . }}
{{- end }}
resources:
  requests:
    storage: {{ .Values.persistence.size }}
{{- end }}

{{/*
The check of rollout.sh for unready pods, with the same value for acceptRisk. If only the hook refused, --rollback-on-failure would wait for
the unready pod until its timeout.
*/}}
{{- define "walnut.requireReadyPods" -}}
{{- $name := include "walnut.name" . }}
{{- $old := (include "walnut.installed" (list . "ConfigMap" (print $name "-members")) | fromJson).data | default dict }}
{{- $new := include "walnut.members" . | fromYaml }}
{{- $change := list $old.peers $old.template $new.peers $new.template $new.issuer | join "" | sha256sum | trunc 8 | print "change-" }}
{{- if and $old.peers (ne (toString $old.template) $new.template) (ne $change (toString .Values.acceptRisk)) }}
{{- $unready := "" }}
{{- range min (splitList "," $old.peers | len) (include "walnut.replicas" .) | int | until }}
{{- $pod := printf "%s-%d" $name . }}
{{- $ready := false }}
{{- range lookup "v1" "Pod" $.Release.Namespace $pod | dig "status" "conditions" list }}
{{- $ready = or $ready (and (eq .type "Ready") (eq .status "True")) }}
{{- end }}
{{- if not $ready }}
{{- $unready = $pod }}
{{- else if $unready }}
{{- fail (printf "Not ready: %s. This change would restart the higher pods first, which can take the majority away. Wait until all pods are ready. To accept the risk, repeat this change with --set acceptRisk=%s" $unready $change) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
