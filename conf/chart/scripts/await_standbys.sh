# Runs before the master gets SIGTERM, so it still serves. An upgrade replaces the standbys meanwhile.
# It ends when all standbys have followed the master for a while, and after WAIT_SECONDS at the latest.
# STANDBYS is the DNS name of their pods. Their number is not given, because a new number must not restart the master.
calm_seconds=10    # Kubernetes stops the next standby sooner than that after the last one has synced
absent_seconds=30  # a replaced pod has an address again sooner than that
began=$(date +%s)
changed=$began
most=0
while [ $(($(date +%s) - began)) -lt "$WAIT_SECONDS" ]; do
  facts=$(ask 0 info persistence stats replication)
  echo "$facts" | grep -qx loading:0 || exit 0  # it serves nobody
  pods=$(getent hosts "$STANDBYS" | sort)
  online=$(echo "$facts" | sed -n 's/^slave[0-9]*:ip=\([^,]*\),.*state=online.*/\1/p' | sort)
  [ "$pods $online" = "$before" ] || changed=$(date +%s)
  before="$pods $online"
  unchanged=$(($(date +%s) - changed))
  if [ -z "$pods" ]; then
    echo "$facts" | grep -qE '^sync_(full|partial_ok):[1-9]' || exit 0  # it has never had a replica
    [ "$unchanged" -lt "$absent_seconds" ] || exit 0
  else
    count=$(echo "$pods" | wc -l)
    [ "$count" -le "$most" ] || most=$count
    if [ "$(echo "$online" | grep -c .)" -ge "$most" ] && [ "$unchanged" -ge "$calm_seconds" ]; then exit 0; fi
  fi
  sleep 1
done
