#!/bin/sh
# Usage: check-secrets SECRETS_FILE CONFIG_FILE
#
# Fails if SECRETS_FILE sets a variable that would not reach the backend, because workerd passes on only those that
# CONFIG_FILE lists. Prints the names of such variables, but never their values.

secrets=$1
config=$2
[ -e "$secrets" ] || exit 0

# Succeeds if a line of the configuration, outside a comment, reads the variable $1 from the environment.
is_bound() {
  while IFS= read -r binding || [ -n "$binding" ]; do
    case ${binding%%#*} in *fromEnvironment*\""$1"\"*) return 0 ;; esac
  done <"$config"
  return 1
}

reject() {
  printf 'error: %s in %s would be ignored; %s\n' "$name" "$secrets" "$1" >&2
  status=1
}

# systemd reads only plain UTF-8, and would ignore the first variable after a byte order mark, or all of them in UTF-16.
start=$(command -p head -c 3 "$secrets" | command -p tr -d '\000')
nul_count=$(command -p tr -cd '\000' <"$secrets" | command -p wc -c)
if [ "$start" = "$(printf '\357\273\277')" ] || [ "$nul_count" -gt 0 ]; then
  printf 'error: variables in %s would be ignored; save it as UTF-8 without a byte order mark\n' "$secrets" >&2
  exit 1
fi

status=0
while read -r line || [ -n "$line" ]; do
  case $line in [Cc]onclave_*=*) name=${line%%[=[:space:]]*}; reject "write its name in capitals"; continue ;; esac
  case $line in CONCLAVE_*=* | export[[:space:]]*CONCLAVE_*=*) ;; *) continue ;; esac
  name=CONCLAVE_${line#*CONCLAVE_}
  name=${name%%[=[:space:]]*}
  # systemd skips an assignment unless the text before its "=" is a valid variable name.
  case $line in export*) reject 'remove the word "export"'; continue ;; esac
  case $name in *[!A-Za-z0-9_]*) reject "use only letters, digits and _ in its name"; continue ;; esac
  is_bound "$name" ||
    reject "remove it, or add (name = \"$name\", fromEnvironment = \"$name\"), to the bindings in $config and pass --secret $name to \`conclave bundle\` from now on"
done <"$secrets"
exit $status
