{{/* The metadata of a hook. Helm runs the hooks of one event by rising weight. */}}
{{- define "cobnut.hookMetadata" -}}
name: {{ include "cobnut.name" .root }}-{{ .name }}
labels:
  {{- include "cobnut.allLabels" (list .root) | nindent 2 }}
annotations:
  helm.sh/hook: {{ .events }}
  helm.sh/hook-weight: {{ .weight | default 0 | quote }}
  helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
{{- end -}}

{{- define "cobnut.jobPodMetadata" -}}
labels:
  {{- include "cobnut.allLabels" (list . "job") | nindent 2 }}
{{- end -}}

{{/* A quota admits only pods that name all four numbers. */}}
{{- define "cobnut.jobResources" -}}
{{- with .Values.jobResources -}}
{{- include "cobnut.entries" . -}}
{{- else -}}
requests: {cpu: 50m, memory: 64Mi}
limits: {cpu: 500m, memory: 64Mi}
{{- end -}}
{{- end -}}
