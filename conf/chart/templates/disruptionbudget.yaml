{{- if include "cobnut.busMode" . -}}
# Any two pods may be a master and its backup, so a drain takes one at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "cobnut.name" . }}
  labels:
    {{- include "cobnut.allLabels" (list .) | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "cobnut.serverLabels" . | nindent 6 }}
{{- end }}
