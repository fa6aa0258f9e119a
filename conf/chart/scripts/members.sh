# Runs before an upgrade of a failover group, after ask.sh. It gives the pods that stay the new list of peers. New pods
# can join only then, and pods may be removed only when the group no longer counts on them. The environment has:
#   PODS, PEERS                how many members there shall be, and their failover-peers
#   PODS_BEFORE, PEERS_BEFORE  the same from the ConfigMap that Helm has yet to replace
#   JOB_SECONDS                how long the Job may take
[ -n "$PODS_BEFORE" ] || exit 0  # A tool runs this Job before the installation.
staying=$(seq 0 $(((PODS < PODS_BEFORE ? PODS : PODS_BEFORE) - 1)))
began=$(date +%s)

field_of() {  # pod, field of INFO failover
  ask "$1" info failover | sed -n "s/^failover_$2://p"
}

list_peers() {  # pods, peers; fails if a pod does not take them
  failed=0
  for pod in $1; do
    [ "$(ask "$pod" config set failover-peers "$2")" = OK ] || failed=1
  done
  return $failed
}

call_off() {  # why
  list_peers "$(seq 0 $((PODS_BEFORE - 1)))" "$PEERS_BEFORE" || true
  echo "The group keeps its $PODS_BEFORE members, because $1. INFO failover at each pod says more." >&2
  exit 1
}

await() {  # what, command...
  what=$1
  shift
  echo "waiting until $what"
  until "$@"; do
    [ $(($(date +%s) - began)) -le "$JOB_SECONDS" ] || call_off "this Job has waited in vain until $what"
    sleep 1
  done
}

all_staying_say() {  # field, value
  for pod in $staying; do
    [ "$(field_of "$pod" "$1")" = "$2" ] || return 1
  done
}

master_stays() {  # asks a master that would be removed to hand over
  master=$(field_of 0 master | sed -n "s/^$NAME-\([0-9]*\)\..*/\1/p")
  [ -n "$master" ] || return 1
  [ "$master" -ge "$PODS" ] || return 0
  ask "$master" failover to "$NAME-0.$DOMAIN" 6379 >/dev/null
  return 1
}

is_settled() {  # until then the group also needs a majority of its earlier members
  master_stays && ask "$master" info cluster | grep -qx cluster_roster_settled:1
}

if [ "$PODS" -eq "$PODS_BEFORE" ]; then
  # This undoes a scaling that has failed halfway. The upgrade goes on if pods are down: it may be what mends them.
  list_peers "$staying" "$PEERS_BEFORE" || echo "Not all pods answer."
  exit 0
fi
trap 'call_off "this Job was stopped"' TERM
await "the pods that stay are ready" all_staying_say ready 1
await "the master is a pod that stays" master_stays
await "these pods have the new list" list_peers "$staying" "$PEERS"
if [ "$PODS" -lt "$PODS_BEFORE" ]; then
  await "the group has $PODS members" all_staying_say members "$PODS"
  await "the change is settled" is_settled
  await "the group can lose a member" all_staying_say can_lose_one 1
fi
echo "The pods that stay list $PODS peers."
