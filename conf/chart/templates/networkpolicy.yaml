{{- $mode := include "cobnut.busMode" . -}}
{{- if and $mode (ne (toString (get .Values $mode).networkPolicy) "false") -}}
# Only the nodes may reach the bus. The other ports stay open.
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
    - ports: [{port: redis}, {port: http}{{ if eq $mode "failover" }}, {port: master}, {port: sentinel}{{ end }}]
    - ports: [{port: bus}]
      from:
        - podSelector:
            matchLabels:
              {{- include "cobnut.serverLabels" . | nindent 14 }}
{{- end }}
