#!/usr/bin/env bash
# Reads partition 0 of topics with a client, for compat/oldlogs: read.sh CLIENT BOOTSTRAP FETCH_BYTES TOPIC:FIRST:LAST...
# It prints "TOPIC OFFSET VALUE" for each committed record, with the value in hexadecimal. FETCH_BYTES is the limit per partition,
# or 0 for the client's default. The offset FIRST is -2 for the start of the log.
set -euo pipefail
checks=$(dirname "$0") python=$COMPAT_HOME/venv/bin/python
withJava() { . "$1/lib.sh"; need_jars; exec java -XX:TieredStopAtLevel=1 -cp "$LIBS/*" "$checks/Read.java" "${@:3}"; }
case $1 in
  sarama | kafka-go) exec "$COMPAT_HOME/goclients" "$@" ;;
  kafkajs | platformatic-kafka) exec node "$checks/read.cjs" "$@" ;;
  kafka-python-2.0) PYTHONPATH=$COMPAT_HOME/kafka-python-2 exec "$python" "$checks/read.py" "$@" ;;
  java) withJava "$PEER" "$@" ;;
  java-latest) export PEER_POM=latest-clients.xml PEER_HOME=; withJava "$checks/../kafka" "$@" ;;
  *) exec "$python" "$checks/read.py" "$@" ;;
esac
