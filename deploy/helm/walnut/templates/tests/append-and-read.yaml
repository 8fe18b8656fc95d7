apiVersion: v1
kind: Pod
metadata:
  name: {{ include "walnut.name" . }}-test
  labels:
    {{- include "walnut.jobSelector" . | nindent 4 }}
  annotations:
    helm.sh/hook: test
    # The pod stays, for `helm test --logs`.
    helm.sh/hook-delete-policy: before-hook-creation
spec:
  activeDeadlineSeconds: 280
  {{- include "walnut.jobPod" (dict "root" . "scripts" (list "test.sh")) | nindent 2 }}
