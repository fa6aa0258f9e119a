# What both Jobs of a cluster use, after ask.sh. The environment has:
#   PODS, MASTERS         how many there shall be
#   BACKUPS, ASYNC_BACKUPS
#   JOB_SECONDS           how long the Job may take
all_pods=$(seq 0 $((PODS - 1)))
began=$(date +%s)
# How long a fault may hold up a pod that leaves. Helm itself waits for 300 seconds by default.
fault_seconds=$((JOB_SECONDS < 240 ? JOB_SECONDS / 2 : 120))

pause() {  # what the Job waits for
  [ "$1" = "$waits_for" ] || echo "waiting until $1"
  waits_for=$1
  sleep 1
}

is_alone() {  # pod
  ask "$1" cluster info | grep -qx cluster_known_nodes:1
}

# The nodes that a pod knows, each as: pod, role, health, id of its group's master, whether it has slots.
nodes_known_to() {
  ask "$1" cluster nodes | awk '$8 ~ /connected$/ && split($2, address, ",") > 1 {
    pod = address[2]; sub(/\..*/, "", pod); sub(/.*-/, "", pod)
    print pod, ($3 ~ /master/ ? "master" : "replica"), ($3 ~ /fail(\?|,|$)|handshake|noaddr/ ? "failing" : "well"),
      ($4 == "-" ? $1 : $4), (NF > 8 ? "slots" : "none")
  }'
}

slot_ranges_of() {  # pod
  ask "$1" cluster nodes | awk '$3 ~ /myself/ { for (i = 9; i <= NF; i++) printf "%s ", $i }'
}

failed_migrations_of() {  # pod; the reason of each, the newest first
  ask "$1" cluster getslotmigrations | awk 'last == "state" { state = $0 } last == "message" && state == "failed"; { last = $0 }'
}

# Sets `fault` to what keeps the pod from leaving, or to nothing. Single migrations may fail, and are tried again.
find_fault() {  # pod, its answer to CLUSTER LEAVE, how many migrations had failed when it last gave slots away
  failing=$(nodes_known_to "$1" | awk -v name="$NAME" '$3 == "failing" { printf "%s-%s ", name, $1 }')
  failures=$(failed_migrations_of "$1")
  fault=
  if [ "$2" != OK ]; then
    fault="it answers: ${2:-nothing}"
  elif [ -n "$failing" ]; then
    fault="these nodes are failing: $failing"
  elif [ "$(echo "$failures" | grep -c .)" -gt $(($3 + 1)) ]; then
    fault="its migrations fail. Do its keys fit into the other masters? The last one says: $(echo "$failures" | head -n 1)"
  fi
}

call_off() {  # pod, why
  ask "$1" cluster leave cancel >/dev/null
  echo "$NAME-$1 stays in the cluster, because $2" >&2
  echo "Pods that have left already are not ready. Delete them, and they join again." >&2
  exit 1
}

# The pod gives its slots away, and the others forget it. A restart cancels the command, so it is repeated.
leave() {  # pod
  leaving=$1
  trap 'call_off "$leaving" "this Job was stopped"' TERM
  ranges=unknown
  until is_alone "$1"; do
    now=$(date +%s)
    ranges_now=$(slot_ranges_of "$1")
    if [ "$ranges_now" != "$ranges" ]; then
      ranges=$ranges_now
      failed_before=$(failed_migrations_of "$1" | wc -l)
      well=$now
    fi
    find_fault "$1" "$(ask "$1" cluster leave)" "$failed_before"
    [ -n "$fault" ] || well=$now
    [ $((now - well)) -le "$fault_seconds" ] || call_off "$1" "$fault"
    [ $((now - began)) -le "$JOB_SECONDS" ] || call_off "$1" "cluster.jobSeconds have passed${fault:+, and $fault}"
    pause "$NAME-$1 has left the cluster; ${fault:-its slots: ${ranges:-none}}"
  done
  trap - TERM
}
