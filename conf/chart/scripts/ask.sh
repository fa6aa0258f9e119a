# Commands to the servers. The arguments are flags for redis-cli. Pod 7 is $NAME-7.$DOMAIN.
flags=$*
if [ -f /run/secrets/cobnut/password ]; then
  REDISCLI_AUTH=$(cat /run/secrets/cobnut/password)
  export REDISCLI_AUTH
fi

ask() {  # pod, command...; prints nothing if the pod does not answer
  host=$NAME-$1.$DOMAIN
  shift
  timeout 10 redis-cli $flags -h "$host" "$@" 2>/dev/null | tr -d '\r'
}
