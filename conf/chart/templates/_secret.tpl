{{/* The name of the Secret with which the nodes log in to each other. It is empty if the chart mounts none. */}}
{{- define "cobnut.nodeSecret" -}}
{{- $mode := include "cobnut.busMode" . -}}
{{- if and $mode (not (include "cobnut.configHas" (list . "cluster-secret-file"))) -}}
{{- $named := (get .Values $mode).secret -}}
{{- /* The check sets it to false while the named Secret does not exist. */ -}}
{{- if not (kindIs "bool" $named) }}{{ $named | default (print (include "cobnut.name" .) "-node-secret") }}{{ end -}}
{{- end -}}
{{- end -}}

{{/*
Nodes that require a secret refuse the pods that have none. So the upgrade that brings the secret does not require it yet.
This is not empty then, and also in a further upgrade while the first one has not replaced all pods.
*/}}
{{- define "cobnut.introducesSecret" -}}
{{- $pod := include "cobnut.runningPod" . | fromJson -}}
{{- if and $pod (include "cobnut.busMode" .) (not (include "cobnut.configHas" (list . "cluster-require-secret"))) -}}
{{- $set := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "cobnut.name" .) -}}
{{- $isRolling := ne (print ($set.status).currentRevision "/" ($set.status).observedGeneration) (print ($set.status).updateRevision "/" ($set.metadata).generation) -}}
{{- $isOptional := has "--cluster-require-secret=no" (first $pod.containers).args -}}
{{- if or (and $isRolling $isOptional) (not (contains "\ncluster-secret-file = " (include "cobnut.mountedToml" (list . $pod)))) }}yes{{ end -}}
{{- end -}}
{{- end -}}

{{/* New pods with another secret could not join the old ones. It takes the root and the spec of the running pods. */}}
{{- define "cobnut.refuseOtherSecret" -}}
{{- $root := .root -}}
{{- $wanted := include "cobnut.nodeSecret" $root -}}
{{- range .pod.volumes -}}
{{- range $source := eq .name "secrets" | ternary (.projected).sources list -}}
{{- range ($source.secret).items -}}
{{- if and $wanted (eq .path "group-secret") (ne $wanted $source.secret.name) -}}
{{- $old := ((lookup "v1" "Secret" $root.Release.Namespace $source.secret.name).data).secret -}}
{{- $new := ((lookup "v1" "Secret" $root.Release.Namespace $wanted).data).secret -}}
{{- if and $old (ne $old (toString $new)) -}}
{{- include "cobnut.refuse" (printf "this release runs with %s.secret=%s, and pods with another secret could not join it. Keep that name, or first copy that Secret to %s" (include "cobnut.busMode" $root) $source.secret.name $wanted) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
