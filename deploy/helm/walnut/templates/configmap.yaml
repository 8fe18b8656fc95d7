apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "walnut.name" . }}
  labels:
    {{- include "walnut.labels" . | nindent 4 }}
data:
  start.sh: |
    {{- .Files.Get "scripts/start.sh" | trim | nindent 4 }}
  # The node's id and the list of members come from the environment: see the StatefulSet.
  walnut.yaml: |
    {{- include "walnut.config" . | nindent 4 }}
