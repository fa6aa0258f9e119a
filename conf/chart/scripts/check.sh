# Prepares the arguments of `cobnut --check-config`. This Job does not see every file that the servers see.
# A map whose store needs the file that N.path names is named in N.map. Without that file, only its fields are checked.
cd /var/lib/cobnut
for need in /etc/cobnut/*.path; do
  if [ ! -e "$need" ] || [ -e "$(cat "$need")" ]; then continue; fi
  map=$(cat "${need%.path}.map"; echo .)  # the dot keeps line breaks at the end of the name
  printf '%s\n' "The store of map '${map%.}' is not checked, because this Job does not see $(cat "$need")."
  # A store that cannot work stops no start, and the server reports it in other words.
  [ -n "$has_unseen" ] || said=$(cobnut "$@" 2>&1) || case $said in
    *"cannot start with this configuration"*) printf '%s\n' "$said" >&2; exit 1 ;;
  esac
  set -- "$@" --map "${map%.}" store none
  has_unseen=yes
done
