# Debian's redis-cli over TLS: sh tls_redis_cli.sh PORT FOLDER_OF_CERTIFICATES
port=$1 folder=$2
nameless() { redis-cli -p "$port" --tls --cacert "$folder/ca.crt" "$@"; }
cli() { nameless --cert "$folder/client.crt" --key "$folder/client.key" "$@"; }

large_value() {
  seq 150000 | cli -x SET large && [ "$(cli GET large)" = "$(seq 150000)" ]
}
pipeline() {
  yes INCR n | head -n 1000 | cli --pipe && [ "$(cli GET n)" = 1000 ]
}
snapshot() {
  cli --rdb "$folder/copy.rdb" && grep large "$folder/copy.rdb"
}
refused_without_certificate() {
  ! nameless PING | grep PONG
}

for name in large_value pipeline snapshot refused_without_certificate; do
  if said=$($name 2>&1); then echo "ok $name"; else echo "not ok $name: $(echo "$said" | tail -n 1)"; fi
done
