{{/* What the pods of servers and of Jobs have in common. */}}
{{- define "cobnut.podSettings" -}}
automountServiceAccountToken: {{ (.Values.serviceAccount).mountToken | default false }}
{{- with (.Values.serviceAccount).name }}
serviceAccountName: {{ quote . }}
{{- end }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
enableServiceLinks: false
securityContext:
  {{- with .Values.podSecurityContext }}
  {{- include "cobnut.entries" . | nindent 2 }}
  {{- else }}
  runAsNonRoot: true
  {{- /* 999 is the user cobnut of the image. OpenShift picks the ids itself, and refuses others. */}}
  {{- if not (.Capabilities.APIVersions.Has "security.openshift.io/v1") }}
  runAsUser: 999
  runAsGroup: 999
  fsGroup: 999
  {{- end }}
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault
  {{- end }}
{{- with concat .Values.image.pullSecrets ((.Values.global).imagePullSecrets | default list) }}
imagePullSecrets:
  {{- range . }}
  - name: {{ include "cobnut.literal" (kindIs "map" . | ternary . (dict "name" .)).name }}
  {{- end }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{ include "cobnut.literal" . }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{ include "cobnut.literal" . }}
{{- end }}
{{- end -}}

{{/* A repository that names its registry keeps it. */}}
{{- define "cobnut.image" -}}
{{- $registry := (.Values.global).imageRegistry -}}
{{- if and $registry (not (regexMatch "^([^/]*[.:][^/]*|localhost)/" .Values.image.repository)) }}{{ $registry }}/{{ end -}}
{{- .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion -}}
{{- end -}}

{{/* The class of a parent chart counts only for a new release, since no upgrade can change the class. */}}
{{- define "cobnut.storageClass" -}}
{{- $shared := (.Values.global).storageClass | default (.Values.global).defaultStorageClass | default "" -}}
{{- if and $shared (not .Values.persistence.storageClass) -}}
{{- range ((lookup "apps/v1" "StatefulSet" .Release.Namespace (include "cobnut.name" .)).spec).volumeClaimTemplates -}}
{{- $shared = .spec.storageClassName | default "" -}}
{{- end -}}
{{- end -}}
{{- .Values.persistence.storageClass | default $shared -}}
{{- end -}}

{{/* The spec of a server's claim. */}}
{{- define "cobnut.dataClaim" -}}
accessModes: [ReadWriteOnce]
{{- with include "cobnut.storageClass" . }}
storageClassName: {{ include "cobnut.literal" . }}
{{- end }}
resources:
  requests: {storage: {{ .Values.persistence.size }}}
{{- end -}}

{{- define "cobnut.containerSettings" -}}
image: {{ include "cobnut.literal" (include "cobnut.image" .) }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  {{- with .Values.securityContext }}
  {{- include "cobnut.entries" . | nindent 2 }}
  {{- else }}
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]
  {{- end }}
{{- end -}}

{{/* All Secrets as files in one folder. The volume is empty if there are none. */}}
{{- define "cobnut.secretsVolume" -}}
- name: secrets
  {{- if or .Values.password.enabled .Values.users.secret .Values.tls.secret (include "cobnut.nodeSecret" .) }}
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
      {{- with include "cobnut.nodeSecret" . }}
      - secret:
          name: {{ quote . }}
          items: [{key: secret, path: group-secret}]
      {{- end }}
  {{- else }}
  emptyDir: {}
  {{- end }}
{{- end -}}

{{- define "cobnut.serverMounts" -}}
- {name: config, mountPath: /etc/cobnut, readOnly: true}
- {name: secrets, mountPath: /run/secrets/cobnut, readOnly: true}
- {name: data, mountPath: /var/lib/cobnut}
{{- if (.Values.tier).size }}
- {name: tier, mountPath: /var/cache/cobnut}
{{- end }}
{{- if (.Values.stores).secret }}
- {name: stores, mountPath: /run/secrets/stores, readOnly: true}
{{- end }}
{{- if (.Values.archive).secret }}
- {name: archive-secret, mountPath: /run/secrets/archive, readOnly: true}
{{- end }}
{{- include "cobnut.items" .Values.extraVolumeMounts }}
{{- end -}}

{{/* The volumes of those mounts, except `data`. Without `tierClass`, the tier gets an emptyDir. */}}
{{- define "cobnut.serverVolumes" -}}
- name: config
  configMap: {name: {{ .configMap }}}
{{ include "cobnut.secretsVolume" .root }}
{{- with (.root.Values.stores).secret }}
- name: stores
  secret: {secretName: {{ quote . }}, defaultMode: 288}  # 0440
{{- end }}
{{- with (.root.Values.archive).secret }}
- name: archive-secret
  secret: {secretName: {{ quote . }}, defaultMode: 288}  # 0440
{{- end }}
{{- with (.root.Values.tier).size }}
- name: tier
  {{- if $.tierClass }}
  ephemeral:
    volumeClaimTemplate:
      spec:
        accessModes: [ReadWriteOnce]
        storageClassName: {{ quote $.tierClass }}
        resources:
          requests: {storage: {{ . }}}
  {{- else }}
  emptyDir: {}
  {{- end }}
{{- end }}
{{- include "cobnut.items" .root.Values.extraVolumes }}
{{- end -}}

{{/* The flags with which redis-cli reaches a server, as lines of a YAML list. */}}
{{- define "cobnut.cliFlags" -}}
- -p
- "6379"
{{- if .Values.tls.secret }}
- --tls
- --cacert
- /run/secrets/cobnut/ca.crt
- --cert
- /run/secrets/cobnut/tls.crt
- --key
- /run/secrets/cobnut/tls.key
{{- end }}
{{- end -}}

{{/*
The containers beside the server, as JSON with the lists `initContainers` and `containers`. A native sidecar ends only
after the server, which may need it to send its last writes. But the server waits for the start of such a sidecar. So
one whose start may wait for the server stays an ordinary container, unless it has restartPolicy Always.
*/}}
{{- define "cobnut.otherContainers" -}}
{{- $before := .Values.initContainers | default list -}}
{{- $beside := list -}}
{{- range .Values.sidecars -}}
{{- $canBeNative := and (semverCompare ">=1.29-0" $.Capabilities.KubeVersion.Version) (not (or .startupProbe (.lifecycle).postStart)) -}}
{{- if eq (.restartPolicy | default ($canBeNative | ternary "Always" "")) "Always" -}}
{{- $before = append $before (set (deepCopy .) "restartPolicy" "Always") -}}
{{- else -}}
{{- $beside = append $beside . -}}
{{- end -}}
{{- end -}}
{{- mustToJson (dict "initContainers" $before "containers" $beside) -}}
{{- end -}}
