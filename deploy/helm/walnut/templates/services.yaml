{{- $kafka := include "walnut.kafka" . | fromYaml }}
# Gives each pod its stable name. Names must resolve before a pod is ready: the members find each other to become ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "walnut.name" . }}-headless
  labels:
    {{- include "walnut.labels" . | nindent 4 }}
    app.kubernetes.io/component: headless
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "walnut.selector" . | nindent 4 }}
  ports:
    - {name: client, port: {{ .Values.ports.client }}, targetPort: client}
    - {name: peer, port: {{ .Values.ports.peer }}, targetPort: peer}
    - {name: http, port: {{ .Values.ports.http }}, targetPort: http}
    {{- with $kafka.port }}
    - {name: kafka, port: {{ . }}, targetPort: kafka}
    {{- end }}
---
# For clients: any node that is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "walnut.name" . }}
  labels:
    {{- include "walnut.labels" . | nindent 4 }}
spec:
  selector:
    {{- include "walnut.selector" . | nindent 4 }}
  ports:
    - {name: client, port: {{ .Values.ports.client }}, targetPort: client}
    - {name: http, port: {{ .Values.ports.http }}, targetPort: http}
    {{- with $kafka.port }}
    - {name: kafka, port: {{ . }}, targetPort: kafka}
    {{- end }}
    {{- with include "walnut.restPort" . }}
    - {name: rest, port: {{ . }}, targetPort: rest}
    {{- end }}
{{- if $kafka.podServices }}
{{- range $i := until (include "walnut.replicas" $ | int) }}
---
# An address that outlives the pod. Kafka's clients cache addresses, and wait for ten seconds or more on one that no longer exists.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "walnut.name" $ }}-{{ $i }}
  labels:
    {{- include "walnut.labels" $ | nindent 4 }}
    app.kubernetes.io/component: broker
spec:
  publishNotReadyAddresses: true
  selector:
    {{- include "walnut.selector" $ | nindent 4 }}
    statefulset.kubernetes.io/pod-name: {{ include "walnut.name" $ }}-{{ $i }}
  ports:
    - {name: kafka, port: {{ $kafka.port }}, targetPort: kafka}
{{- end }}
{{- end }}
{{- with .Values.external }}
{{- if .enabled }}
{{- $external := . }}
{{- range $i := until (include "walnut.replicas" $ | int) }}
---
# For clients outside Kubernetes. They must reach the leader itself, so each pod has a service.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "walnut.name" $ }}-{{ $i }}-external
  labels:
    {{- include "walnut.labels" $ | nindent 4 }}
    app.kubernetes.io/component: external
  {{- with $external.annotations }}
  annotations: {{- toYaml . | replace "{pod}" (printf "%s-%d" (include "walnut.name" $) $i) | nindent 4 }}
  {{- end }}
spec:
  type: {{ $external.type | default "NodePort" }}
  {{- with $external.trafficPolicy }}
  externalTrafficPolicy: {{ . }}
  {{- end }}
  publishNotReadyAddresses: true
  selector:
    {{- include "walnut.selector" $ | nindent 4 }}
    statefulset.kubernetes.io/pod-name: {{ include "walnut.name" $ }}-{{ $i }}
  ports:
    - name: client
      port: {{ $.Values.ports.client }}
      targetPort: client
      {{- with $external.firstNodePort }}
      nodePort: {{ add . $i }}
      {{- end }}
    {{- with $kafka.externalPort }}
    - name: kafka
      port: {{ . }}
      targetPort: kafka-external
      {{- with $kafka.firstNodePort }}
      nodePort: {{ add . $i }}
      {{- end }}
    {{- end }}
{{- end }}
{{- end }}
{{- end }}
