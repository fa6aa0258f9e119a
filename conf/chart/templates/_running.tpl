{{/* What runs of this release. `lookup` finds nothing in `helm template`, so all of these are empty there. */}}

{{/* The spec of the servers' pods, as JSON. While volumes grow, the pods run without their StatefulSet. */}}
{{- define "cobnut.runningPod" -}}
{{- $name := include "cobnut.name" . -}}
{{- $spec := ((lookup "apps/v1" "StatefulSet" .Release.Namespace $name).spec).template -}}
{{- if and (not $spec) .Release.IsUpgrade }}{{ $spec = lookup "v1" "Pod" .Release.Namespace (print $name "-0") }}{{ end -}}
{{- ($spec).spec | default dict | toJson -}}
{{- end -}}

{{/* The name of the ConfigMap that the spec of a pod mounts. */}}
{{- define "cobnut.mountedConfigMap" -}}
{{- range .volumes }}{{ if eq .name "config" }}{{ (.configMap).name }}{{ end }}{{ end -}}
{{- end -}}

{{/* The cobnut.toml in that ConfigMap. It takes a list: the root, and the spec of a pod. */}}
{{- define "cobnut.mountedToml" -}}
{{- get ((lookup "v1" "ConfigMap" (first .).Release.Namespace (include "cobnut.mountedConfigMap" (last .))).data | default dict) "cobnut.toml" -}}
{{- end -}}

{{/*
The earlier configurations that pods may still mount, by the names of their ConfigMaps, as JSON. Helm would delete them
before those pods are replaced. While a rolling update is under way, any of them may be mounted.
*/}}
{{- define "cobnut.earlierConfigs" -}}
{{- $name := include "cobnut.name" . -}}
{{- $configs := dict -}}
{{- if .Release.IsUpgrade -}}
{{- $mounted := list -}}
{{- $keepsAll := false -}}
{{- range $set := list $name (print $name "-standby") -}}
{{- with lookup "apps/v1" "StatefulSet" $.Release.Namespace $set -}}
{{- $mounted = append $mounted (include "cobnut.mountedConfigMap" .spec.template.spec) -}}
{{- $keepsAll = or $keepsAll (ne (toString .status.currentRevision) (toString .status.updateRevision)) -}}
{{- else -}}
{{- $keepsAll = or $keepsAll (eq $set $name) -}}
{{- end -}}
{{- end -}}
{{- range (lookup "v1" "ConfigMap" .Release.Namespace "").items -}}
{{- $isOfRelease := eq (dig "annotations" "meta.helm.sh/release-name" "" .metadata) $.Release.Name -}}
{{- $isConfig := and (regexMatch (printf "^%s(-[0-9a-f]{10})?$" $name) .metadata.name) (hasKey (.data | default dict) "cobnut.toml") -}}
{{- if and $isOfRelease $isConfig (or $keepsAll (has .metadata.name $mounted)) -}}
{{- $_ := set $configs .metadata.name (get .data "cobnut.toml") -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- toJson $configs -}}
{{- end -}}

{{/*
What a new release names but Kubernetes lacks, as JSON. A parent chart or the user may create it later.
`secrets` has the values whose Secret is missing. `others` says whether anything else is that a pod needs.
*/}}
{{- define "cobnut.missing" -}}
{{- $missing := dict "secrets" list "others" false -}}
{{- $namespace := .Release.Namespace -}}
{{- if and .Release.IsInstall (lookup "v1" "ConfigMap" $namespace "") -}}
{{- range $value := list "password" "users" "tls" "stores" "archive" "failover" "cluster" -}}
{{- $secret := (get $.Values $value | default dict).secret -}}
{{- if and $secret (or (ne $value "password") $.Values.password.enabled) (not (lookup "v1" "Secret" $namespace $secret)) -}}
{{- $_ := set $missing "secrets" (append $missing.secrets $value) -}}
{{- end -}}
{{- end -}}
{{- $pod := include "cobnut.podSettings" . | fromYaml -}}
{{- $needs := list (list "ServiceAccount" $pod.serviceAccountName) -}}
{{- range $pod.imagePullSecrets }}{{ $needs = append $needs (list "Secret" .name) }}{{ end -}}
{{- range .Values.extraVolumes -}}
{{- $needs = append $needs (list "PersistentVolumeClaim" (.persistentVolumeClaim).claimName) -}}
{{- range append ((.projected).sources | default list) . -}}
{{- $needs = concat $needs (list (list "ConfigMap" (.configMap).name) (list "Secret" ((.secret).secretName | default (.secret).name))) -}}
{{- end -}}
{{- /* The objects behind these are not in the namespace's core API. */ -}}
{{- if and .csi (not $.Chart.IsRoot) }}{{ $_ := set $missing "others" true }}{{ end -}}
{{- end -}}
{{- if and $pod.priorityClassName (not .Chart.IsRoot) }}{{ $_ := set $missing "others" true }}{{ end -}}
{{- range $needs -}}
{{- if last . }}{{ if not (lookup "v1" (first .) $namespace (last .)) }}{{ $_ := set $missing "others" true }}{{ end }}{{ end -}}
{{- end -}}
{{- end -}}
{{- toJson $missing -}}
{{- end -}}
