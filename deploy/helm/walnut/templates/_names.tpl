{{/* Name of everything in this release. */}}
{{- define "walnut.name" -}}
{{- if contains "walnut" .Release.Name }}{{ .Release.Name | trunc 50 | trimSuffix "-" }}{{ else }}{{ printf "%s-walnut" .Release.Name | trunc 50 | trimSuffix "-" }}{{ end }}
{{- end }}

{{- define "walnut.selector" -}}
app.kubernetes.io/name: walnut
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{/* Takes a version. Labels and image tags cannot have the + of build metadata. */}}
{{- define "walnut.version" -}}
{{ regexReplaceAll "[^A-Za-z0-9]+$" (replace "+" "_" . | trunc 63) "" }}
{{- end }}

{{- define "walnut.labels" -}}
{{ include "walnut.selector" . }}
app.kubernetes.io/version: {{ include "walnut.version" .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | include "walnut.version" }}
{{- end }}

{{/* The pods of hooks and tests. Another name keeps them out of the services and the disruption budget. */}}
{{- define "walnut.jobSelector" -}}
app.kubernetes.io/name: walnut-job
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- define "walnut.image" -}}
{{ .Values.image.repository }}:{{ .Values.image.tag | default (include "walnut.version" .Chart.AppVersion) }}{{ with .Values.image.digest }}@{{ . }}{{ end }}
{{- end }}

{{/* replicaCount has no default in values.yaml, because that would hide its earlier name. */}}
{{- define "walnut.replicas" -}}
{{ coalesce .Values.replicaCount .Values.replicas 3 | int }}
{{- end }}

{{- define "walnut.domain" -}}
{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* Every member, by the stable name of its pod: id=host:peerPort:clientPort,... */}}
{{- define "walnut.peers" -}}
{{- $name := include "walnut.name" . }}
{{- range $i := until (include "walnut.replicas" . | int) }}{{ if $i }},{{ end }}{{ $name }}-{{ $i }}={{ $name }}-{{ $i }}.{{ $name }}-headless.{{ include "walnut.domain" $ }}:{{ $.Values.ports.peer }}:{{ $.Values.ports.client }}{{ end }}
{{- end }}

{{- define "walnut.clusterId" -}}
{{ .Values.clusterId | default (printf "%s-%s" .Release.Namespace .Release.Name) }}
{{- end }}

{{/*
Returns "true" if Helm can look at the cluster, which `helm template` cannot. Only a real cluster lists kinds among its API versions;
that check comes first because helm-java would connect for the lookup.
*/}}
{{- define "walnut.seesCluster" -}}
{{- if .Capabilities.APIVersions.Has "v1/PersistentVolumeClaim" }}
{{- if lookup "v1" "PersistentVolumeClaim" .Release.Namespace "" }}true{{ end }}
{{- end }}
{{- end }}
