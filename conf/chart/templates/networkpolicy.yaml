{{- if and .Values.cluster.enabled .Values.cluster.networkPolicy -}}
# The cluster bus has no password, so only the nodes may reach it. The other ports stay open.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "cobnut.name" . }}
  labels:
    {{- include "cobnut.allLabels" (list .) | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "cobnut.serverLabels" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: redis}, {port: http}]
    - ports: [{port: bus}]
      from:
        - podSelector:
            matchLabels:
              {{- include "cobnut.serverLabels" . | nindent 14 }}
{{- end }}
