{{/*
The values "tls" and "access", as YAML, with what follows from them and from the installed release:
  secure          whether the nodes use TLS
  allowPlaintext  whether their configuration says tls.allow-plaintext
  nodeSecret, adminSecret, accessSecret  the secrets to mount
  clients         the names of the clients that get a certificate
The defaults of values.yaml are repeated here, because `helm upgrade --reuse-values` uses those of the installed chart.
*/}}
{{- define "walnut.security" -}}
{{- $name := include "walnut.name" . }}
{{- $tls := .Values.tls | default dict }}
{{- $access := .Values.access | default dict }}
{{- $enabled := ternary (toString $tls.enabled) "auto" (kindIs "bool" $tls.enabled) }}
{{- $installed := include "walnut.installed" (list $ "ConfigMap" $name) | fromJson | dig "data" "walnut.yaml" "" | fromYaml }}
{{- $wasSecure := ne (dig "tls" "dir" "" $installed) "" }}
{{- $secure := ternary (or $wasSecure (empty $installed)) (eq $enabled "true") (eq $enabled "auto") }}

{{- if and $installed (ne $secure $wasSecure) }}
{{- if lookup "apps/v1" "StatefulSet" .Release.Namespace $name | dig "spec" "replicas" 0 }}
{{- fail (printf "nodes with and without TLS cannot talk to each other, so all must stop before tls.enabled changes. Run 'kubectl -n %s scale statefulset/%s --replicas=0' and repeat the upgrade; the volumes stay" .Release.Namespace $name) }}
{{- end }}
{{- end }}
{{- if and (not $secure) (or $access.rules $access.existingSecret $tls.existingSecret $tls.adminSecret $tls.issuerRef $tls.clients) }}
{{- fail "access, tls.existingSecret, tls.adminSecret, tls.issuerRef and tls.clients need TLS, which is off in this release. Set tls.enabled=true, or remove them" }}
{{- end }}
{{- if and $tls.existingSecret $tls.clients }}
{{- fail "tls.clients needs the chart's own CA, but tls.existingSecret is set. Issue the clients' certificates with the CA of that secret" }}
{{- end }}
{{- if and $tls.existingSecret $tls.issuerRef }}
{{- fail "tls.existingSecret is set together with tls.issuerRef; remove one or the other" }}
{{- end }}
{{- if and $access.existingSecret (or $access.rules $access.jwks) }}
{{- fail "access.existingSecret is set together with access.rules or access.jwks; remove one or the other" }}
{{- end }}
{{- if and $access.jwks (not $access.rules) }}
{{- fail "access.jwks has no effect without access.rules; add jwt: {keys: jwks.json, ...} to those" }}
{{- end }}
{{- if and $access.jwksCa (not $access.rules) }}
{{- fail "access.jwksCa has no effect without access.rules; add jwt: {keys: URL, ca: jwks-ca.crt, ...} to those" }}
{{- end }}

{{- $clients := $tls.clients | default list }}
{{- $monitor := (.Values.metrics).serviceMonitor | default dict }}
{{- if and $secure $monitor.enabled (not $monitor.tlsSecret) }}
{{- if $tls.existingSecret }}
{{- fail "with tls.existingSecret, the chart cannot issue a certificate for Prometheus. Set metrics.serviceMonitor.tlsSecret" }}
{{- end }}
{{- $clients = append $clients "prometheus" | uniq }}
{{- if $access.rules }}
{{- $access = deepCopy $access }}
{{- $right := dict "who" "client:prometheus" "verbs" (list "metrics") }}
{{- $_ := set $access.rules "rights" (append ($access.rules.rights | default list) $right) }}
{{- end }}
{{- end }}

{{- /* A release from before TLS keeps its configuration, which an older image can read, unless quotas or new ports make it a new one. */}}
{{- dict
    "secure" $secure
    "allowPlaintext" (or (eq $enabled "false") (dig "tls" "allow-plaintext" false $installed) (.Values.kafka).enabled (.Values.rest).enabled (hasKey .Values.config "quota"))
    "nodeSecret" ($tls.existingSecret | default (print $name "-tls"))
    "adminSecret" (coalesce $tls.adminSecret $tls.existingSecret (print $name "-admin"))
    "accessSecret" (ternary $access.existingSecret (print $name "-access") (empty $access.rules))
    "clients" $clients
    "tls" (merge (deepCopy $tls) (dict "days" (ternary 1825 90 (empty $tls.issuerRef)) "revision" 1))
    "access" $access | toYaml }}
{{- end }}

{{/* What issues the certificates of the chart's own CA: "helm", "job", or nothing if the release has no such CA. */}}
{{- define "walnut.issuer" -}}
{{- $security := include "walnut.security" . | fromYaml }}
{{- if and $security.secure (not $security.tls.existingSecret) (not $security.tls.issuerRef) }}
{{- $security.tls.issuedBy | default (ternary "job" "helm" (empty (include "walnut.seesCluster" .))) }}
{{- end }}
{{- end }}

{{/* The data of a secret with access.rules and their files. */}}
{{- define "walnut.accessFiles" -}}
{{- $access := (include "walnut.security" . | fromYaml).access }}
{{- with $access.rules }}
access.yaml: {{ toYaml . | b64enc }}
{{- end }}
{{- with (.Values.access).jwks }}
jwks.json: {{ b64enc . }}
{{- end }}
{{- with (.Values.access).jwksCa }}
jwks-ca.crt: {{ b64enc . }}
{{- end }}
{{- end }}

{{/*
The certificates to issue, as YAML: who, hosts and ips by the suffix of the secret's name. That of the nodes is valid for the
largest replicaCount, so scaling does not change it.
*/}}
{{- define "walnut.certificates" -}}
{{- $name := include "walnut.name" . }}
{{- $namespace := .Release.Namespace }}
{{- $security := include "walnut.security" . | fromYaml }}
{{- $hosts := concat (list "localhost") ($security.tls.extraHosts | default list) }}
{{- $services := list $name (print $name "-headless") }}
{{- range until 7 }}
{{- $services = append $services (printf "%s-%d.%s-headless" $name . $name) }}
{{- $hosts = append $hosts (printf "%s-%d.%s" $name . (include "walnut.domain" $)) }}
{{- end }}
{{- range $services }}
{{- $hosts = concat $hosts (list . (print . "." $namespace) (print . "." $namespace ".svc") (print . "." (include "walnut.domain" $))) }}
{{- end }}
{{- $ips := concat (list "127.0.0.1" "::1") ($security.tls.extraIPs | default list) }}
{{- with (include "walnut.kafka" . | fromYaml).host }}
{{- $host := . }}
{{- if regexMatch "^[0-9.]+$|:" $host }}
{{- $ips = append $ips $host | uniq }}
{{- else }}
{{- range until 7 }}
{{- $hosts = append $hosts (replace "{pod}" (printf "%s-%d" $name .) $host) | uniq }}
{{- end }}
{{- end }}
{{- end }}
{{- $wanted := dict "tls" (dict "who" "peer:*" "hosts" $hosts "ips" $ips) }}
{{- if not $security.tls.adminSecret }}
{{- $_ := set $wanted "admin" (dict "who" "admin:admin" "hosts" list "ips" list) }}
{{- end }}
{{- range $security.clients }}
{{- $_ := set $wanted (print "client-" .) (dict "who" (print "client:" .) "hosts" list "ips" list) }}
{{- end }}
{{- toYaml $wanted }}
{{- end }}

{{/*
Takes (list $ KIND NAME) and returns that object of the installed release as JSON, or {}. Only an upgrade looks it up: rendering
with helm-java would otherwise connect to the user's current cluster.
*/}}
{{- define "walnut.installed" -}}
{{- $release := (first .).Release }}
{{- if $release.IsUpgrade }}{{ lookup "v1" (index . 1) $release.Namespace (last .) | toJson }}{{ else }}{}{{ end }}
{{- end }}
