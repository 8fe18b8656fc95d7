{{/*
The Kafka ports, as YAML. A key is absent if it does not apply:
  port           the port for clients inside Kubernetes
  podServices    whether each pod has a service for that port, and advertises it
  externalPort   the port behind the pods' external services
  host           the advertised host of externalPort; empty for the address of the pod's machine
  firstNodePort  the advertised port of pod 0, if the services have node ports
The defaults of values.yaml are repeated here, because `helm upgrade --reuse-values` uses those of the installed chart.
*/}}
{{- define "walnut.kafka" -}}
{{- $values := .Values.kafka | default dict }}
{{- $external := .Values.external | default dict }}
{{- $host := $values.externalHost | default "" }}
{{- $nodePorts := eq ($external.type | default "NodePort") "NodePort" }}
{{- $kafka := dict }}
{{- if $values.enabled }}
{{- $_ := set $kafka "port" (.Values.ports.kafka | default 7423) }}
{{- $_ := set $kafka "podServices" (ternary $values.podServices (empty (.Values.tls).existingSecret) (kindIs "bool" $values.podServices)) }}
{{- if and $external.enabled (or $nodePorts $host) }}
{{- $_ := set $kafka "externalPort" (.Values.ports.kafkaExternal | default 7424) }}
{{- $_ := set $kafka "host" $host }}
{{- if and $host (not (contains "{pod}" $host)) (not $nodePorts) (ne (include "walnut.replicas" .) "1") }}
{{- fail "each pod has its own load balancer, so kafka.externalHost must contain {pod}, as in {pod}.logs.example.com" }}
{{- end }}
{{- if $nodePorts }}
{{- $first := $values.firstNodePort | default 30023 }}
{{- $distance := sub $first ($external.firstNodePort | default 0) }}
{{- if and (gt $distance -7) (lt $distance 7) }}
{{- fail "kafka.firstNodePort and external.firstNodePort must differ by at least 7, which is the largest replicaCount" }}
{{- end }}
{{- $_ := set $kafka "firstNodePort" $first }}
{{- end }}
{{- end }}
{{- end }}
{{- toYaml $kafka }}
{{- end }}
