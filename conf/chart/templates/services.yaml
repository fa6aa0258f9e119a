# For clients. It leads to pods that are ready.
{{- $isGroup := (.Values.failover).enabled | default false }}
{{- if $isGroup }} Each of them leads to the master.{{ end }}
apiVersion: v1
kind: Service
metadata:
  name: {{ include "cobnut.name" . }}
  labels:
    {{- include "cobnut.allLabels" (list .) | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations:
    {{- include "cobnut.entries" . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector:
    {{- include "cobnut.serverLabels" . | nindent 4 }}
  ports:
    - {name: redis, port: 6379, targetPort: {{ $isGroup | ternary "master" "redis" }}}
---
# Gives each pod a name in DNS, also while it loads: other nodes and Prometheus must find it then.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "cobnut.name" . }}-pods
  labels:
    {{- include "cobnut.allLabels" (list . "server") | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "cobnut.serverLabels" . | nindent 4 }}
  ports:
    - {name: redis, port: 6379, targetPort: redis}
    - {name: http, port: 9121, targetPort: http}
    {{- if $isGroup }}
    - {name: sentinel, port: 26379, targetPort: sentinel}
    {{- end }}
