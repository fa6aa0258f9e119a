apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "cobnut.name" . }}
  labels:
    {{- include "cobnut.labels" . | nindent 4 }}
data:
  cobnut.toml: |
    {{- include "cobnut.toml" . | trim | nindent 4 }}
