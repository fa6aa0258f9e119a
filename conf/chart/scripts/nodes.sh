# What both Jobs use. The arguments are flags for redis-cli. The environment has:
#   NAME, DOMAIN          pod 7 is NAME-7.DOMAIN
#   PODS, MASTERS         how many there shall be
#   BACKUPS, ASYNC_BACKUPS
flags=$*
if [ -f /run/secrets/cobnut/password ]; then
  REDISCLI_AUTH=$(cat /run/secrets/cobnut/password)
  export REDISCLI_AUTH
fi
all_pods=$(seq 0 $((PODS - 1)))

ask() {  # pod, command...; prints nothing if the pod does not answer
  host=$NAME-$1.$DOMAIN
  shift
  timeout 10 redis-cli $flags -h "$host" "$@" 2>/dev/null | tr -d '\r'
}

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

# The pod gives its slots away, and the others forget it. A restart cancels the command, so it is repeated.
leave() {  # pod
  until is_alone "$1"; do
    answer=$(ask "$1" cluster leave)
    pause "$NAME-$1 has left the cluster; it answers: ${answer:-nothing}"
  done
}
