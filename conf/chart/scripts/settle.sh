# Runs after an installation or an upgrade. It ends when the cluster has its masters, and each master its replicas.
has_new_options() {  # pod
  [ "$(ask "$1" config get backup-count | tail -n 1)" = "$BACKUPS" ] &&
    [ "$(ask "$1" config get async-backup-count | tail -n 1)" = "$ASYNC_BACKUPS" ]
}

# Every pod must say that it knows no slots. A silent pod may belong to a cluster, and a second one must not begin.
give_first_slots() {
  for pod in $all_pods; do
    until assigned=$(ask "$pod" cluster info | grep '^cluster_slots_assigned:'); do pause "$NAME-$pod answers"; done
    [ "$assigned" = cluster_slots_assigned:0 ] || return 0
  done
  echo "No pod knows any slots. $NAME-0 gets all, and shares them with the others."
  [ "$(ask 0 cluster addslotsrange 0 16383)" = OK ]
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
  until has_new_options "$pod"; do pause "$NAME-$pod answers, and has the new options"; done
done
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
