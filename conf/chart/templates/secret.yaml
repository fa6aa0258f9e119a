{{- /*
The secret of the nodes is made once. As a hook it exists before the check, and no upgrade, rollback or uninstall changes it.
`helm template` cannot see whether it exists, and would make another one each time. So the user creates it there.
*/ -}}
{{- $name := include "cobnut.nodeSecret" . -}}
{{- if and $name (not (get .Values (include "cobnut.busMode" .)).secret) -}}
{{- if and (lookup "v1" "ConfigMap" .Release.Namespace "") (not (lookup "v1" "Secret" .Release.Namespace $name)) -}}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels:
    {{- include "cobnut.allLabels" (list .) | nindent 4 }}
  annotations:
    helm.sh/hook: pre-install,pre-upgrade
    helm.sh/hook-weight: "-4"
data:
  secret: {{ print (randAlphaNum 48) "\n" | b64enc | quote }}
{{- else }}
# The pods need the Secret {{ $name }}, whose key `secret` has at least 16 random characters.
{{- end }}
{{- end }}
