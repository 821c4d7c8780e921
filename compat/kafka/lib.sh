# Variables and functions of the scripts in this directory. Source this file; do not run it.
KIT=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
POM=$KIT/${PEER_POM:-pom.xml}
KAFKA_VERSION=${PEER_VERSION:-$(sed -n 's:.*<kafka.version>\(.*\)</kafka.version>.*:\1:p' "$POM")}
PEER_HOME=${PEER_HOME:-$HOME/.cache/odradek-kafka/$KAFKA_VERSION}
LIBS=$PEER_HOME/libs
INDEX=$PEER_HOME/classes.index

die() { echo "${0##*/}: $*" >&2; exit 1; }

# The stamp identifies the pom.xml that an installation was made from.
stamp() { sha256sum <"$POM" | cut -c1-16; }
installed() { [ "$(cat "$PEER_HOME/stamp" 2>/dev/null)" = "$(stamp)" ]; }

# need_jars : installs Kafka on first use. Callers parse standard output, so progress goes to stderr.
need_jars() { installed || "$KIT/install" >&2 || exit 1; }

# class_of NAME : prints the qualified name of a class. A name with a dot is already qualified.
class_of() {
  case $1 in *.*) echo "$1"; return;; esac
  local hits
  hits=$(grep -E "(^|\.)$1\$" "$INDEX" || true)
  [ -n "$hits" ] || die "no class named $1 in the jars"
  [ "$(wc -l <<<"$hits")" = 1 ] || die "$1 is ambiguous: $(tr '\n' ' ' <<<"$hits")"
  echo "$hits"
}

# jvm HEAP CLASS ARGS... : runs a short-lived tool; warnings go to stderr.
jvm() {
  local heap=$1 class=$2; shift 2
  java "-Xmx$heap" -XX:+UseSerialGC -Dlog4j2.configurationFile="$KIT/log4j2-tool.properties" \
    -cp "$LIBS/*${PEER_CP:+:$PEER_CP}" "$class" "$@"
}

tool() { jvm "${PEER_TOOL_HEAP:-512m}" "$(class_of "$1")" "${@:2}"; }

# random_id : prints a new ID for a cluster or a log directory.
random_id() { head -c 16 /dev/urandom | base64 | tr '+/' 'AB' | tr -d '='; }

# until_true SECONDS COMMAND... : polls COMMAND five times a second.
until_true() {
  local end=$((SECONDS + $1)); shift
  until "$@" >/dev/null 2>&1; do
    [ "$SECONDS" -lt "$end" ] || return 1
    sleep 0.2
  done
}

# end_pid PID SECONDS : stops a process with SIGTERM, and with SIGKILL after SECONDS.
end_pid() {
  local pid=$1 secs=${2:-30}
  kill "$pid" 2>/dev/null || return 0
  until_true "$secs" eval "! kill -0 $pid" || kill -9 "$pid" 2>/dev/null || true
}
