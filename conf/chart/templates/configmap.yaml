apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "cobnut.name" . }}
  labels:
    {{- include "cobnut.allLabels" (list .) | nindent 4 }}
data:
  cobnut.toml: |
    {{- include "cobnut.toml" . | trim | nindent 4 }}
  {{- if .Values.cluster.enabled }}
  pods: {{ include "cobnut.podCount" . | quote }}  # for the Job that runs before the next upgrade
  {{- end }}
