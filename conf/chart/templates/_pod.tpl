{{/* What the pods of servers and of Jobs have in common. 999 is the user cobnut of the image. */}}
{{- define "cobnut.podSettings" -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  runAsUser: 999
  runAsGroup: 999
  fsGroup: 999
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{ include "cobnut.literal" . }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{ include "cobnut.literal" . }}
{{- end }}
{{- end -}}

{{- define "cobnut.containerSettings" -}}
image: {{ print .Values.image.repository ":" (.Values.image.tag | default .Chart.AppVersion) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]
{{- end -}}

{{/* All Secrets as files in one folder. The volume is empty if there are none. */}}
{{- define "cobnut.secretsVolume" -}}
- name: secrets
  {{- if or .Values.password.enabled .Values.users.secret .Values.tls.secret }}
  projected:
    defaultMode: 288  # 0440
    sources:
      {{- if .Values.password.enabled }}
      - secret:
          name: {{ quote .Values.password.secret }}
          items: [{key: {{ quote .Values.password.key }}, path: password}]
      {{- end }}
      {{- if .Values.users.secret }}
      - secret:
          name: {{ quote .Values.users.secret }}
          items: [{key: {{ quote .Values.users.key }}, path: users.acl}]
      {{- end }}
      {{- if .Values.tls.secret }}
      - secret:
          name: {{ quote .Values.tls.secret }}
          items: [{key: tls.crt, path: tls.crt}, {key: tls.key, path: tls.key}, {key: ca.crt, path: ca.crt}]
      {{- end }}
  {{- else }}
  emptyDir: {}
  {{- end }}
{{- end -}}

{{- define "cobnut.serverMounts" -}}
- {name: config, mountPath: /etc/cobnut, readOnly: true}
- {name: secrets, mountPath: /run/secrets/cobnut, readOnly: true}
- {name: data, mountPath: /var/lib/cobnut}
{{- if (.Values.stores).secret }}
- {name: stores, mountPath: /run/secrets/stores, readOnly: true}
{{- end }}
{{- end -}}

{{/* The volumes of those mounts, except `data`. */}}
{{- define "cobnut.serverVolumes" -}}
- name: config
  configMap: {name: {{ .configMap }}}
{{ include "cobnut.secretsVolume" .root }}
{{- with (.root.Values.stores).secret }}
- name: stores
  secret: {secretName: {{ quote . }}, defaultMode: 288}  # 0440
{{- end }}
{{- end -}}
