{{- /*
Empty volumes cannot tell whether their cluster exists, so the ConfigMap NAME-founded does. Helm creates it when the cluster has its
first leader. As a hook it outlives the release, like the volumes, and an installation that finds no volume clears it.

All this needs Helm to look at the cluster and to run hooks in order, so `helm template` renders none of it. Only a real cluster
lists kinds among its API versions; that check comes first because helm-java would connect for the lookup.
*/}}
{{- $name := include "walnut.name" . }}
{{- $claims := dict }}
{{- if .Capabilities.APIVersions.Has "v1/PersistentVolumeClaim" }}
{{- $claims = lookup "v1" "PersistentVolumeClaim" .Release.Namespace "" }}
{{- end }}
{{- if $claims }}
{{- $founded := lookup "v1" "ConfigMap" .Release.Namespace (print $name "-founded") | dig "data" "founded" "" }}
{{- $kept := false }}
{{- range $claims.items }}
{{- if and (regexMatch (printf "^data-%s-[0-9]+$" (regexQuoteMeta $name)) .metadata.name) (not .metadata.deletionTimestamp) }}
{{- $kept = true }}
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
{{ include "walnut.hook" (dict "root" . "name" "await" "hooks" "post-install,post-upgrade" "seconds" (.Values.startupTimeoutSeconds | default 3600 | int) "scripts" (list "await.sh" "resize.sh")) }}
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
