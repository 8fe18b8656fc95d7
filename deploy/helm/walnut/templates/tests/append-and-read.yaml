apiVersion: v1
kind: Pod
metadata:
  name: {{ include "walnut.name" . }}-test
  labels:
    {{- include "walnut.jobSelector" . | nindent 4 }}
  annotations:
    helm.sh/hook: test
    {{- /* An older Helm would delete the pod before `helm test --logs` reads it. */}}
    helm.sh/hook-delete-policy: before-hook-creation{{ if semverCompare ">=4.2.0-0" .Capabilities.HelmVersion.Version }},hook-succeeded{{ end }}
spec:
  activeDeadlineSeconds: 280
  {{- $env := list
      (dict "name" "REST_PORT" "value" (include "walnut.restPort" .))
      (dict "name" "KAFKA_PORT" "value" ((include "walnut.kafka" . | fromYaml).port | default "" | toString)) }}
  {{- include "walnut.jobPod" (dict "root" . "admin" "required" "env" $env "scripts" (list "test.sh")) | nindent 2 }}
