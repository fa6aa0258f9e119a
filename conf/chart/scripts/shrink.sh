# Runs before an upgrade. The pods that the upgrade will remove leave the cluster, so their keys stay.
surplus_pods() {
  for pod in $all_pods; do nodes_known_to "$pod"; done | awk -v pods="$PODS" '$1 >= pods { print $1 }' | sort -nru
}

# An upgrade that removes no pod must work while all pods are down: it may be what mends them.
while getent hosts "$NAME-$PODS.$DOMAIN" >/dev/null && [ -z "$(nodes_known_to "$PODS")" ]; do
  pause "$NAME-$PODS answers"
done
for pod in $(surplus_pods); do
  leave "$pod"
done
echo "No pod from $NAME-$PODS on is in the cluster."
