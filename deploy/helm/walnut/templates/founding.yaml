{{- /*
Empty volumes cannot tell whether their cluster exists, so the ConfigMap NAME-founded does. Helm creates it when the cluster has its
first leader. As a hook it outlives the release, like the volumes, and an installation that finds no volume clears it.

All this needs Helm to look at the cluster and to run hooks in order, so `helm template` renders none of it.
*/}}
{{- $name := include "walnut.name" . }}
{{- if include "walnut.seesCluster" . }}
{{- $founded := lookup "v1" "ConfigMap" .Release.Namespace (print $name "-founded") | dig "data" "founded" "" }}
{{- $kept := false }}
{{- range (lookup "v1" "PersistentVolumeClaim" .Release.Namespace "").items }}
{{- if and (regexMatch (printf "^data-%s-[0-9]+$" (regexQuoteMeta $name)) .metadata.name) (not .metadata.deletionTimestamp) }}
{{- $kept = true }}
{{- /* Without that id, the empty pods would found an empty cluster. */}}
{{- if and (dig "metadata" "annotations" "restored-from" "" .) (not (hasPrefix "77616c6e-7574-8000-" $.Values.clusterId)) }}
{{- fail (printf "%s is for a restored cluster. Set clusterId to the last line of 'kubectl logs job/%s-restore', once that job is complete" .metadata.name $name) }}
{{- end }}
{{- end }}
{{- end }}

{{- if and $founded .Release.IsInstall (not $kept) }}
{{- $founded = "" }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-founded
  labels:
    {{- include "walnut.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-install
    helm.sh/hook-delete-policy: before-hook-creation
{{- end }}

{{- if or .Release.IsInstall (not $founded) }}
---
# Kept volumes may know other members than this release has, so the job also resizes.
{{ include "walnut.hook" (dict "root" . "admin" "required" "name" "await" "hooks" "post-install,post-upgrade" "seconds" (.Values.startupTimeoutSeconds | default 3600 | int) "scripts" (list "await.sh" "resize.sh")) }}
{{- end }}

{{- if not $founded }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-founded
  labels:
    {{- include "walnut.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: post-install,post-upgrade
    helm.sh/hook-weight: "1"
    helm.sh/hook-delete-policy: before-hook-creation
data:
  founded: "true"
{{- end }}
{{- end }}
