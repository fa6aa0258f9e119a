# Runs before an upgrade. The pods that the upgrade will remove leave the cluster, so their keys stay.
# PODS_BEFORE is the count in the ConfigMap that Helm has yet to replace. Older charts wrote none.
removes_no_pod() {
  if [ -n "$PODS_BEFORE" ]; then
    [ "$PODS_BEFORE" -le "$PODS" ]
  else  # DNS works and knows no pod, as when a tool runs this Job before the installation
    getent hosts "kubernetes.default.${DOMAIN#*.*.}" >/dev/null && ! getent hosts "$DOMAIN" >/dev/null
  fi
}

has_no_cluster_yet() {
  for pod in $(seq 0 $((${PODS_BEFORE:-$PODS} - 1))); do
    ask "$pod" cluster info | grep -qx cluster_slots_assigned:0 || return 1
  done
}

# An upgrade that removes no pod must work while all pods are down: it may be what mends them.
nodes=$(for pod in $all_pods $PODS; do nodes_known_to "$pod"; done)
if ! echo "$nodes" | grep -q ' slots$' && ! removes_no_pod && ! has_no_cluster_yet; then
  echo "No pod tells who has the slots, so pods from $NAME-$PODS on may have some. Check the pods, DNS and the password." >&2
  exit 1
fi
for pod in $(echo "$nodes" | awk -v pods="$PODS" '$1 >= pods { print $1 }' | sort -nru); do
  leave "$pod"
done
echo "No pod from $NAME-$PODS on is in the cluster."
