{{- if (.Values.standby).replicas -}}
{{- $name := include "cobnut.name" . -}}
{{- if gt (len $name) 44 -}}
{{- fail (printf "%q is too long for the names of standbys: choose a release name that is %d shorter" $name (sub (len $name) 44)) -}}
{{- end -}}
# For clients that only read. It leads to standbys that have data.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-read
  labels:
    {{- include "cobnut.allLabels" (list .) | nindent 4 }}
spec:
  selector:
    {{- include "cobnut.labels" . | nindent 4 }}
    app.kubernetes.io/component: standby
  ports:
    - {name: redis, port: 6379, targetPort: redis}
---
# Gives each standby a name in DNS. The ServiceMonitor finds it by the labels that the master's has.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-standby-pods
  labels:
    {{- include "cobnut.allLabels" (list . "server") | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "cobnut.labels" . | nindent 4 }}
    app.kubernetes.io/component: standby
  ports:
    - {name: redis, port: 6379, targetPort: redis}
    - {name: http, port: 9121, targetPort: http}
{{- end }}
