# Runs after an installation or an upgrade. It ends when the cluster has its masters, and each master its replicas.
has_new_options() {  # pod
  [ "$(ask "$1" config get backup-count | tail -n 1)" = "$BACKUPS" ] &&
    [ "$(ask "$1" config get async-backup-count | tail -n 1)" = "$ASYNC_BACKUPS" ]
}

unassigned_ranges() {  # pod, which knows no other node; each range as its first and its last slot
  slot_ranges_of "$1" | tr ' ' '\n' | awk -F- 'BEGIN { next_slot = 0 }
    /^[0-9]/ { if ($1 > next_slot) print next_slot, $1 - 1; next_slot = $NF + 1 }
    END { if (next_slot < 16384) print next_slot, 16383 }'
}

count_slots() {  # the slots that have an owner in the lines of CLUSTER NODES on standard input
  awk '{ for (i = 9; i <= NF; i++) if ($i ~ /^[0-9]/) {
    ends = split($i, range, "-")
    for (slot = range[1] + 0; slot <= range[ends] + 0; slot++) if (!seen[slot]++) count++
  } } END { print count + 0 }'
}

knows() {  # pod, other pod
  nodes_known_to "$1" | grep -q "^$2 "
}

# After a restore, each of the first pods has the slots of one shard. A node with slots never joins by its seeds.
join_restored_shards() {
  tables=
  strangers=
  for pod in $(seq 0 $((MASTERS - 1))); do
    until ask "$pod" info persistence | grep -qx loading:0 && table=$(ask "$pod" cluster nodes | grep connected); do
      pause "$NAME-$pod has loaded its keys"
    done
    # A pod that knows an owner for each slot belongs to a whole cluster, which must meet no other.
    case $(echo "$table" | count_slots) in 0 | 16384) return 0 ;; esac
    tables=$(printf '%s\n' "$tables" "$table")
    knows 0 "$pod" || strangers="$strangers $pod"
  done
  if [ -n "$strangers" ] && [ "$(echo "$tables" | count_slots)" -lt 16384 ]; then
    echo "The restored shards lack slots. Restore again, with one of cluster.masters for each shard of the archive." >&2
    exit 1
  fi
  for pod in $strangers; do
    until knows 0 "$pod"; do
      ask 0 cluster meet "$(ask "$pod" config get cluster-announce-ip | tail -n 1)" 6379 16379 >/dev/null
      pause "$NAME-0 has met the restored shard of $NAME-$pod"
    done
  done
}

# Every pod must say that it belongs to no cluster. A silent pod may belong to one, and a second one must not begin.
# A pod on the volume of a single server has claimed the slots of its keys. The cluster begins with these keys.
give_first_slots() {
  first=
  for pod in $all_pods; do
    until facts=$(ask "$pod" cluster info | grep -E '^cluster_(slots_assigned|known_nodes):'); do pause "$NAME-$pod answers"; done
    if echo "$facts" | grep -qx cluster_slots_assigned:0; then continue; fi
    echo "$facts" | grep -qx cluster_known_nodes:1 || return 0
    if [ -n "$first" ]; then
      echo "$NAME-$first and $NAME-$pod have slots from different servers. Delete the claim data-$NAME-$pod and its pod." >&2
      exit 1
    fi
    first=$pod
  done
  first=${first:-0}
  ranges=$(unassigned_ranges "$first")
  [ -n "$ranges" ] || return 0
  echo "There is no cluster yet. $NAME-$first gets all slots, and shares them with the others."
  [ "$(ask "$first" cluster addslotsrange $ranges)" = OK ]
}

# A node that has left joins at its next start. Kubernetes starts a container again that has ended.
restart_lone_pods() {
  for pod in $all_pods; do
    if is_alone "$pod" && nodes_known_to "$pod" | grep -q ' none$'; then
      echo "$NAME-$pod is alone, and starts again."
      ask "$pod" shutdown
    fi
  done
}

# Sets `nodes` when all pods have joined and have picked their roles.
await_members() {
  looks=0
  until nodes=$(nodes_known_to 0 | awk -v pods="$PODS" '$1 < pods && $3 == "well" && ($2 == "replica" || $5 == "slots")')
    [ "$(echo "$nodes" | wc -l)" -eq "$PODS" ]
  do
    pause "all $PODS pods are replicas, or masters with slots"
    looks=$((looks + 1))
    [ $((looks % 30)) -ne 0 ] || restart_lone_pods
  done
}

by_group_size() {  # role; its pods, each after the size of its group, the smallest first
  echo "$nodes" | awk -v role="$1" '{ size[$4]++ } $2 == role { group[$1] = $4 }
    END { for (pod in group) print size[group[pod]], pod }' | sort -n
}

has_all_copies() {
  [ "$(by_group_size master | grep -c "^$((PODS / MASTERS)) ")" -eq "$MASTERS" ] || return 1
  for pod in $all_pods; do
    facts=$(ask "$pod" info replication cluster)
    echo "$facts" | grep -q '^role:' || return 1
    if echo "$facts" | grep -qE '^(master_link_status:down|cluster_backups_missing:[1-9])'; then return 1; fi
  done
}

for pod in $all_pods; do
  until has_new_options "$pod"; do
    pause "$NAME-$pod answers, and has the new options. If its log says that it cannot use old data, delete the claim data-$NAME-$pod"
  done
done
join_restored_shards
give_first_slots

# Kubernetes removes the pods with the highest numbers, whatever their roles. That may leave too many masters, or too few.
# A node changes its role by joining anew: it becomes a replica if one is missing, and else a master.
while true; do
  await_members
  before=$masters
  masters=$(by_group_size master | wc -l)
  if [ "$masters" -ne "$MASTERS" ] && [ "$masters" != "$before" ]; then
    sleep 5  # the count may be wrong for a moment, while a master hands over
  elif [ "$masters" -gt "$MASTERS" ]; then
    leave "$(by_group_size master | awk 'NR == 1 { print $2 }')"
    restart_lone_pods
  elif [ "$masters" -lt "$MASTERS" ]; then
    leave "$(by_group_size replica | awk 'END { print $2 }')"
    restart_lone_pods
  elif has_all_copies; then
    break
  else
    pause "each master has its replicas"
  fi
done
echo "The cluster has $MASTERS masters on $PODS pods."
