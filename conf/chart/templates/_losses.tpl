{{/*
Without --reuse-values an upgrade gets the defaults. It may take TLS, users, standbys, stores, the archive or the tier away
only if its values name them. values.yaml leaves these values out, so that a value that is there comes from the user.
*/}}
{{- define "cobnut.refuseLosses" -}}
{{- $values := .root.Values -}}
{{- $namespace := .root.Release.Namespace -}}
{{- $toml := include "cobnut.mountedToml" (list .root .pod) -}}
{{- $inUse := list -}}
{{- range .pod.volumes -}}
{{- if eq .name "stores" }}{{ $inUse = append $inUse "stores.secret=" }}{{ end -}}
{{- if and (eq .name "archive-secret") ($values.archive).url }}{{ $inUse = append $inUse "archive.secret=" }}{{ end -}}
{{- range eq .name "secrets" | ternary (.projected).sources list -}}
{{- range (.secret).items -}}
{{- if eq .path "users.acl" }}{{ $inUse = append $inUse "users.secret=" }}{{ end -}}
{{- if eq .path "tls.crt" }}{{ $inUse = append $inUse "tls.secret=" }}{{ end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- if and $values.tls.secret (contains "\ntls-auth-clients = \"yes\"\n" $toml) -}}
{{- $inUse = append $inUse "tls.clientCertificates=false" -}}
{{- end -}}
{{- if ((lookup "apps/v1" "StatefulSet" $namespace (print (include "cobnut.name" .root) "-standby")).spec).replicas -}}
{{- $inUse = append $inUse "standby.replicas=0" -}}
{{- end -}}
{{- if contains "\ntier-dir = " $toml }}{{ $inUse = append $inUse "tier.size=" }}{{ end -}}
{{- if contains "\narchive-url = " $toml }}{{ $inUse = append $inUse "archive.url=" }}{{ end -}}
{{- $lost := list -}}
{{- range $inUse -}}
{{- $path := regexSplit "[.=]" . -1 -}}
{{- if not (hasKey (get $values (first $path) | default dict) (index $path 1)) }}{{ $lost = append $lost . }}{{ end -}}
{{- end -}}
{{- $wanted := include "cobnut.storesIn" (include "cobnut.toml" .root) | fromJson -}}
{{- range $map, $store := include "cobnut.storesIn" $toml | fromJson -}}
{{- if and (ne (lower $store) "\"none\"") (not (hasKey $wanted $map)) -}}
{{- $lost = append $lost (printf "config.map.%s.store=none" (trimAll "\"" $map | replace "." "\\.")) -}}
{{- end -}}
{{- end -}}
{{- with $lost -}}
{{- include "cobnut.refuse" (printf "this upgrade leaves out values that the release runs with. To switch them off, add --set '%s'" (join "," .)) -}}
{{- end -}}
{{- end -}}

{{/* The field `store` of each map that has one in a cobnut.toml of this chart, as JSON. Both keep their quotes. */}}
{{- define "cobnut.storesIn" -}}
{{- $stores := dict -}}
{{- $table := "" -}}
{{- range splitList "\n" . -}}
{{- if hasPrefix "[" . }}{{ $table = . }}{{ end -}}
{{- if and (hasPrefix "[map." $table) (hasPrefix "store = " .) -}}
{{- $_ := set $stores ($table | trimPrefix "[map." | trimSuffix "]") (trimPrefix "store = " .) -}}
{{- end -}}
{{- end -}}
{{- toJson $stores -}}
{{- end -}}
