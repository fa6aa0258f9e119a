{{/*
Upgrades that would harm the running release, and installations that could not start. They fail while Helm renders, so
nothing has changed yet. `lookup` finds nothing in `helm template`.
*/}}
{{- define "cobnut.refusals" -}}
{{- if eq (toString .Values.enabled) "false" -}}
{{- fail (printf "enabled=false works only for a subchart whose dependency has `condition: %s.enabled`" .Chart.Name) -}}
{{- end -}}
{{- include "cobnut.refuseUnfitSettings" . -}}
{{- $name := include "cobnut.name" . -}}
{{- include ((.Values.restore).url | empty | ternary "cobnut.refuseUnfinishedRestore" "cobnut.refuseRestoreOverData") . -}}
{{- with include "cobnut.runningPod" . | fromJson -}}
{{- include "cobnut.refuseOtherMode" (dict "pod" . "values" $.Values) -}}
{{- range $set := (($.Values.standby).replicas | empty | ternary (list $name) (list $name (print $name "-standby"))) -}}
{{- with lookup "apps/v1" "StatefulSet" $.Release.Namespace $set -}}
{{- include "cobnut.refuseOtherVolume" (dict "running" .spec "set" $set "root" $) -}}
{{- end -}}
{{- end -}}
{{- include "cobnut.refuseLosses" (dict "pod" . "root" $) -}}
{{- include "cobnut.refuseOtherSecret" (dict "pod" . "root" $) -}}
{{- else -}}
{{- include (.Release.IsUpgrade | ternary "cobnut.refuseOtherName" "cobnut.refuseVolumeOfNode") . -}}
{{- end -}}
{{- end -}}

{{/* The schema cannot check these, because cluster-secret-file may stand in more than one table of `config`. */}}
{{- define "cobnut.refuseUnfitSettings" -}}
{{- range $mode := list "failover" "cluster" -}}
{{- $values := get $.Values $mode | default dict -}}
{{- if and $values.secret (not $values.enabled) -}}
{{- fail (printf "%s.secret needs %s.enabled=true. Set that, or leave it out" $mode $mode) -}}
{{- else if and $values.secret (include "cobnut.configHas" (list $ "cluster-secret-file")) -}}
{{- fail (printf "%s.secret sets cluster-secret-file, so leave that option out of `config`" $mode) -}}
{{- end -}}
{{- end -}}
{{- if and (.Values.settings).keep (not (or (.Values.failover).enabled .Values.persistence.enabled)) -}}
{{- fail "settings.keep needs persistence.enabled: without a volume, the kept settings end with their pod" -}}
{{- end -}}
{{- end -}}

{{/*
One server does not start on the volume that a node of a cluster or of a failover group has left. Those leave further
claims, and create none of them before the first.
*/}}
{{- define "cobnut.refuseVolumeOfNode" -}}
{{- if and .Values.persistence.enabled (not (include "cobnut.busMode" .)) -}}
{{- $claim := print "data-" (include "cobnut.name" .) -}}
{{- $first := (lookup "v1" "PersistentVolumeClaim" .Release.Namespace (print $claim "-0")).metadata -}}
{{- $second := (lookup "v1" "PersistentVolumeClaim" .Release.Namespace (print $claim "-1")).metadata -}}
{{- if and $first $second -}}
{{- if le $first.creationTimestamp $second.creationTimestamp -}}
{{- fail (printf "the claims %s-0, %s-1 and so on have the data of a cluster or of a failover group. To go on with it, set cluster.enabled=true or failover.enabled=true. To start one empty server, delete these claims" $claim $claim) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* An old volume of any pod would compete with the restored ones. */}}
{{- define "cobnut.refuseRestoreOverData" -}}
{{- range (lookup "v1" "PersistentVolumeClaim" .Release.Namespace "").items -}}
{{- if regexMatch (printf "^data-%s-[0-9]+$" (include "cobnut.name" $)) .metadata.name -}}
{{- fail (printf "restore.url needs a new release, but the claim %s exists. To use its data, add --set restore.url= instead. To restore, choose another release name" .metadata.name) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* The upgrade would delete the Jobs, and a server might start empty. */}}
{{- define "cobnut.refuseUnfinishedRestore" -}}
{{- $name := include "cobnut.name" . -}}
{{- if eq (toString ((lookup "apps/v1" "StatefulSet" .Release.Namespace $name).spec).replicas) "0" -}}
{{- range (lookup "batch/v1" "Job" .Release.Namespace "").items -}}
{{- if and (regexMatch (printf "^%s-restore-[0-9]+$" $name) .metadata.name) (not (.status).succeeded) -}}
{{- fail (printf "the restore has not succeeded yet: see kubectl logs job/%s. Nothing was changed" .metadata.name) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{- define "cobnut.refuse" -}}
{{- fail (printf "%s. Nothing was changed. Without --reuse-values, helm upgrade forgets the values that you gave before" .) -}}
{{- end -}}

{{- define "cobnut.refuseOtherMode" -}}
{{- $ports := list -}}
{{- range .pod.containers -}}
{{- if eq .name "cobnut" -}}
{{- range .ports -}}
{{- $ports = append $ports (toString .name) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- $isGroup := has "master" $ports -}}
{{- $isCluster := and (has "bus" $ports) (not $isGroup) -}}
{{- if ne $isGroup ((.values.failover).enabled | default false) -}}
{{- include "cobnut.refuse" (printf "this release runs with failover.enabled=%t, and a rolling update cannot change that" $isGroup) -}}
{{- end -}}
{{- if ne $isCluster .values.cluster.enabled -}}
{{- include "cobnut.refuse" (printf "this release runs with cluster.enabled=%t, and its data do not fit the other mode" $isCluster) -}}
{{- end -}}
{{- end -}}

{{/*
A new name would mean new, empty volumes. An annotation tells which copy of this chart has made a StatefulSet. Older
charts wrote none, and took the plain name under any alias.
*/}}
{{- define "cobnut.refuseOtherName" -}}
{{- range (lookup "apps/v1" "StatefulSet" .Release.Namespace "").items -}}
{{- $unnamed := eq .metadata.name (include "cobnut.plainName" $) | ternary $.Chart.Name "" -}}
{{- $isOfRelease := eq (dig "labels" "app.kubernetes.io/instance" "" .metadata) $.Release.Name -}}
{{- if and $isOfRelease (eq (dig "annotations" "cobnut/chart" $unnamed .metadata) $.Chart.Name) -}}
{{- $app := get .metadata.labels "app.kubernetes.io/name" -}}
{{- include "cobnut.refuse" (printf "this release runs with nameOverride=%s, and its volumes go by that name" $app) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* Kubernetes refuses these changes too, but only after Helm has changed other objects. */}}
{{- define "cobnut.refuseOtherVolume" -}}
{{- $wanted := .root.Values.persistence -}}
{{- $claims := .running.volumeClaimTemplates | default list -}}
{{- $running := "" -}}
{{- if eq (empty $claims) $wanted.enabled -}}
{{- $running = printf "enabled=%t" (not $wanted.enabled) -}}
{{- else if $claims -}}
{{- $size := (first $claims).spec.resources.requests.storage -}}
{{- $class := (first $claims).spec.storageClassName | default "" -}}
{{- if ne (include "cobnut.bytes" $size) (include "cobnut.bytes" $wanted.size) -}}
{{- $running = printf "size=%s" $size -}}
{{- else if ne $class (include "cobnut.storageClass" .root) -}}
{{- $running = printf "storageClass=%q" $class -}}
{{- end -}}
{{- end -}}
{{- with $running -}}
{{- include "cobnut.refuse" (printf "the StatefulSet %s runs with persistence.%s, which Kubernetes does not let an upgrade change" $.set .) -}}
{{- end -}}
{{- end -}}

{{/* A quantity as a number. Kubernetes rewrites quantities: 1.5Gi comes back as 1536Mi. */}}
{{- define "cobnut.bytes" -}}
{{- $units := dict "m" 1e-3 "" 1 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "P" 1e15 "Ki" 0x1p10 "Mi" 0x1p20 "Gi" 0x1p30 "Ti" 0x1p40 "Pi" 0x1p50 -}}
{{- mulf (regexFind "^[0-9.]+" .) (get $units (regexFind "[a-zA-Z]*$" .)) | printf "%.0f" -}}
{{- end -}}
