# Gives the server its password on standard input. Each byte is written as \xNN, so none is taken for syntax.
password=$(cat /run/secrets/cobnut/password)
if [ -z "$password" ]; then
  echo "The password in the Secret is empty. Give it a text, or set password.enabled to false." >&2
  exit 1
fi
escaped=$(printf %s "$password" | od -An -v -tx1 | tr -d '\n' | sed 's/ /\\x/g')
sentinel=
[ -z "$GUARDS_SENTINEL" ] || sentinel="sentinel-requirepass \"$escaped\""
exec cobnut "$@" - <<END
requirepass "$escaped"
masterauth "$escaped"
$sentinel
END
