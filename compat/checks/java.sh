#!/usr/bin/env bash
# Tests Kafka's Java clients and tools, and software built on them: java.sh BOOTSTRAP PEER
set -uo pipefail
. "$(dirname "$0")/report.sh"
PEER=$2
# A tool runs for only a second or two, so the optimising compiler would cost more than it saves.
export JDK_JAVA_OPTIONS="-XX:TieredStopAtLevel=1${AGENT:+ $AGENT}"
export PEER_RF=3 PERF_SMALL=${PERF_SMALL:-200000} PERF_LARGE=${PERF_LARGE:-20000} PERF_E2E=${PERF_E2E:-500}
tool() { timeout 120 "$PEER/kafka-tool" "$1" --bootstrap-server "$BOOTSTRAP" "${@:2}"; }
topic() { tool TopicCommand --create --topic "$1" --partitions "${2:-3}" --replication-factor 3; }
seq 2000 | sed 's/.*/k&:line &/' >"$work/in"
produce() { tool ConsoleProducer --topic "$1" --reader-property parse.key=true --reader-property key.separator=: "${@:2}" <"$work/in"; }
consume() { tool ConsoleConsumer --topic "$1" --timeout-ms 30000 --max-messages 2000 --formatter-property print.key=true --formatter-property key.separator=: "${@:2}"; }

console() {
  local topic codec; topic=$(fresh java)
  topic "$topic"
  produce "$topic" --compression-codec zstd
  consume "$topic" --from-beginning >"$work/got"
  same "$work/in" "$work/got"
}

groups() { # PROTOCOL
  local topic group; topic=$(fresh java-group) group=$(fresh g)
  topic "$topic"
  produce "$topic"
  consume "$topic" --group "$group" --command-property group.protocol="$1" --command-property auto.offset.reset=earliest >"$work/got"
  same "$work/in" "$work/got"
  tool ConsumerGroupCommand --describe --group "$group" --offsets >"$work/groups"
  [ "$(awk -v t="$topic" '$2 == t { sum += $4; lag += $6 } END { print sum, lag + 0 }' "$work/groups")" = "2000 0" ]
  tool ConsumerGroupCommand --reset-offsets --group "$group" --topic "$topic" --to-earliest --execute >"$work/groups"
  consume "$topic" --group "$group" --command-property group.protocol="$1" >"$work/got"
  same "$work/in" "$work/got"
  tool ConsumerGroupCommand --delete --group "$group" | grep successful >/dev/null
}
classic() { groups classic; }
kip848() { groups consumer; }

# A group migrates from the classic protocol to the KIP-848 protocol and back while it consumes. For
# a while it has members of both protocols, and every line must be consumed once.
migration() {
  local topic group; topic=$(fresh java-migrate) group=$(fresh g)
  topic "$topic"
  member a classic; eventually members 1; written 1
  member b consumer; eventually kind Consumer; eventually members 2; written 2
  gone a; eventually members 1; written 3
  member c classic; eventually members 2; kind Consumer; written 4
  gone b; eventually kind Classic; written 5
  gone c
  for _ in 1 2 3 4 5; do cat "$work/in"; done >"$work/all"
  cat "$work"/member-* >"$work/got"
  same "$work/all" "$work/got"
}
declare -A member
# member NAME PROTOCOL: starts a group member that writes what it consumes to its own file.
member() {
  setsid "$PEER/kafka-tool" ConsoleConsumer --bootstrap-server "$BOOTSTRAP" --topic "$topic" --group "$group" --command-property group.protocol="$2" \
    --command-property auto.offset.reset=earliest --formatter-property print.key=true --formatter-property key.separator=: >"$work/member-$1" &
  member[$1]=$!
}
# gone NAME: stops a member and waits for it to exit.
gone() {
  kill -- "-${member[$1]}"
  while kill -0 -- "-${member[$1]}" 2>/dev/null; do sleep 0.1; done
}
# eventually COMMAND...: retries the command for up to half a minute.
eventually() {
  local end=$((SECONDS + 30))
  until "$@"; do [ $SECONDS -lt $end ] || { echo "never: $*"; return 1; }; sleep 0.5; done
}
members() { [ "$(tool ConsumerGroupCommand --describe --members --group "$group" | grep -c "^$group ")" = "$1" ]; }
kind() { tool ConsumerGroupCommand --list --type | grep -w "$group" | grep -w "$1"; }
# written N: produces all lines for the Nth time, and waits until the group has consumed them.
written() {
  produce "$topic"
  eventually readSoFar $(($1 * 2000))
}
readSoFar() { sleep 0.2; [ "$(cat "$work"/member-* | wc -l)" -ge "$1" ]; }

share() {
  local topic group; topic=$(fresh java-share) group=$(fresh s)
  topic "$topic"
  tool ConfigCommand --alter --entity-type groups --entity-name "$group" --add-config share.auto.offset.reset=earliest
  produce "$topic"
  tool ConsoleShareConsumer --topic "$topic" --group "$group" --timeout-ms 30000 --max-messages 2000 \
    --formatter-property print.key=true --formatter-property key.separator=: >"$work/got"
  same "$work/in" "$work/got"
}

topics() {
  local topic; topic=$(fresh java-topics)
  topic "$topic" 2
  tool TopicCommand --alter --topic "$topic" --partitions 4
  tool ConfigCommand --alter --entity-type topics --entity-name "$topic" --add-config retention.ms=1234567
  sleep 1
  tool TopicCommand --describe --topic "$topic" >"$work/topics"
  [ "$(grep -c 'Partition: ' "$work/topics")" = 4 ]
  grep -q retention.ms=1234567 "$work/topics"
  tool TopicCommand --delete --topic "$topic"
  sleep 1
  tool TopicCommand --list >"$work/topics"
  ! grep -qx "$topic" "$work/topics"
}

reassignment() {
  local topic; topic=$(fresh java-reassign)
  tool TopicCommand --create --topic "$topic" --partitions 1 --replication-factor 1
  produce "$topic"
  echo "{\"version\":1,\"partitions\":[{\"topic\":\"$topic\",\"partition\":0,\"replicas\":[3,1,2]}]}" >"$work/plan"
  tool ReassignPartitionsCommand --reassignment-json-file "$work/plan" --execute
  for _ in $(seq 30); do
    tool ReassignPartitionsCommand --reassignment-json-file "$work/plan" --verify >"$work/verify"
    ! grep -q "still in progress" "$work/verify" || continue
    grep -q "is completed" "$work/verify" && break
  done
  tool TopicCommand --describe --topic "$topic" | grep 'Replicas: 3,1,2' >/dev/null
  consume "$topic" --from-beginning >"$work/got"
  same "$work/in" "$work/got"
}

records() {
  local topic; topic=$(fresh java-records)
  topic "$topic" 1
  produce "$topic"
  echo "{\"partitions\":[{\"topic\":\"$topic\",\"partition\":0,\"offset\":500}],\"version\":1}" >"$work/records"
  tool DeleteRecordsCommand --offset-json-file "$work/records" | grep 'low_watermark: 500' >/dev/null
  [ "$(tool GetOffsetShell --topic "$topic" --time earliest)" = "$topic:0:500" ]
  [ "$(tool GetOffsetShell --topic "$topic" --time latest)" = "$topic:0:2000" ]
}

verifiable() {
  local topic; topic=$(fresh java-verifiable)
  topic "$topic"
  tool VerifiableProducer --topic "$topic" --max-messages 5000 --acks -1 | grep '"acked":5000' >/dev/null
  tool VerifiableConsumer --topic "$topic" --group-id "$topic" --max-messages 5000 >"$work/got"
  [ "$(sed -n 's/.*"name":"records_consumed","count":\([0-9]*\).*/\1/p' "$work/got" | awk '{ sum += $1 } END { print sum }')" = 5000 ]
}

compatibility() {
  local topic; topic=$(fresh java-compat)
  tool TopicCommand --delete --if-exists --topic newtopic # the test creates it, and runs once per client version
  timeout 120 "$PEER/kafka-tool" ClientCompatibilityTest --bootstrap-server "$BOOTSTRAP" --topic "$topic" --num-cluster-nodes 3 \
    --offsets-for-times-supported true --cluster-id-supported true --expect-record-too-large-exception false \
    --create-topics-supported true --describe-acls-supported true --describe-configs-supported true --idempotent-producer-supported true
}

producers() {
  local topic; topic=$(fresh java-txn)
  topic "$topic" 1
  produce "$topic"
  tool TransactionsCommand list >"$work/list"
  tool TransactionsCommand describe-producers --topic "$topic" --partition 0 | grep ProducerId >/dev/null
  # The tool queries all replicas on the broker, including followers.
  for id in 1 2 3; do tool TransactionsCommand find-hanging --broker-id "$id" >/dev/null; done
}

quorum() {
  tool MetadataQuorumCommand describe --status | grep LeaderId >/dev/null
  [ "$(tool MetadataQuorumCommand describe --replication | tail -n +2 | wc -l)" = 3 ]
}

features() { tool FeatureCommand describe | grep 'group.version.*FinalizedVersionLevel: 1' >/dev/null; }
logdirs() { local topic; topic=$(fresh java-dirs); topic "$topic" 1; tool LogDirsCommand --describe --topic-list "$topic" | grep "$topic-0" >/dev/null; }
# This tool builds its own client, to which the agent's defaults do not apply.
versions() { [ "$(tool BrokerApiVersionsCommand ${SECURED:+--command-config "$SECURED"} | grep -c 'id: [123] ')" = 3 ]; }
quotas() {
  local client; client=$(fresh c)
  tool ConfigCommand --alter --entity-type clients --entity-name "$client" --add-config producer_byte_rate=123456
  tool ConfigCommand --describe --entity-type clients --entity-name "$client" | grep producer_byte_rate=123456 >/dev/null
}
scram() {
  local user; user=$(fresh u)
  tool ConfigCommand --alter --entity-type users --entity-name "$user" --add-config 'SCRAM-SHA-256=[password=secret]'
  tool ConfigCommand --describe --entity-type users --entity-name "$user" | grep SCRAM-SHA-256 >/dev/null
}
election() { tool LeaderElectionCommand --election-type PREFERRED --all-topic-partitions; }

streams() { "$PEER/streams-wordcount" "$BOOTSTRAP" "$1" "${2:-classic}"; }
exactlyOnce() { streams exactly_once_v2; }
atLeastOnce() { streams at_least_once; }
streamsGroup() { streams at_least_once streams; }
connectStandalone() { timeout 240 "$PEER/connect-file" "$BOOTSTRAP" standalone; }
connectDistributed() { timeout 240 "$PEER/connect-file" "$BOOTSTRAP" distributed; }
mirror() { timeout 400 "$PEER/mirror" "$BOOTSTRAP" "$BOOTSTRAP"; }
perf() {
  "$PEER/perf" "$BOOTSTRAP" 3 >"$work/perf"
  [ "$(grep -c 'records sent' "$work/perf")" = 2 ]
  grep -q '^end-to-end.*99' "$work/perf"
}

# withRegistry OPTION: sets registry to the schema registry's address (the first node's port plus
# 30), and jars to the part of the class path of pom.xml that the Maven option selects.
withRegistry() {
  local address=${BOOTSTRAP%%,*}
  # Without the agent, which needs Kafka's classes.
  JDK_JAVA_OPTIONS='' mvn -B -q -f "$(dirname "$0")/pom.xml" org.apache.maven.plugins:maven-dependency-plugin:3.11.0:build-classpath "$1" -Dmdep.outputFile="$work/jars"
  jars=$(cat "$work/jars") address=${address%:*}:$((${address##*:} + 30))
  registry=http://$address
  [ -n "${SECURED:-}" ] || return 0
  registry=https://tester:secret@$address
  keytool -importcert -noprompt -file "$(sed -n 's/^ssl.truststore.location=//p' "$SECURED")" -keystore "$work/trusted" -storepass secret
  JDK_JAVA_OPTIONS+=" -Djavax.net.ssl.trustStore=$work/trusted -Djavax.net.ssl.trustStorePassword=secret"
}

flinkRegistry() {
  local topic registry jars; topic=$(fresh java-flink)
  withRegistry -DexcludeGroupIds=com.snowflake
  java -Xmx512m -cp "$jars" "$(dirname "$0")/FlinkSql.java" \
    "CREATE TABLE orders (id BIGINT, made TIMESTAMP(3)) WITH ('connector' = 'kafka', 'topic' = '$topic', 'properties.bootstrap.servers' = '$BOOTSTRAP',
      'scan.startup.mode' = 'earliest-offset', 'scan.bounded.mode' = 'latest-offset',
      'format' = 'avro-confluent', 'avro-confluent.url' = '$registry', 'avro-confluent.basic-auth.credentials-source' = 'URL')" \
    "INSERT INTO orders VALUES (7, TIMESTAMP '2026-01-02 03:04:05.678')" \
    "CREATE TABLE newer (city STRING) LIKE orders" \
    "INSERT INTO newer VALUES (8, TIMESTAMP '2026-01-02 03:04:06', 'Praha')" \
    "SELECT * FROM newer" >"$work/rows"
  printf '%s\n' '+I[7, 2026-01-02T03:04:05.678, null]' '+I[8, 2026-01-02T03:04:06, Praha]' >"$work/want"
  same "$work/want" "$work/rows"
}

connectRegistry() {
  local topic registry jars transforms=org.apache.kafka.connect.transforms; topic=$(fresh java-avro)
  topic "$topic"
  withRegistry -DincludeGroupIds=com.snowflake
  printf '%s\n' "bootstrap.servers=$BOOTSTRAP" listeners=HTTP://127.0.0.1:0 plugin.discovery=service_load offset.storage.file.filename="$work/offsets" \
    key.converter=org.apache.kafka.connect.storage.StringConverter value.converter=io.confluent.connect.avro.AvroConverter \
    "value.converter.schema.registry.url=$registry" value.converter.basic.auth.credentials.source=URL >"$work/worker"
  printf '%s\n' "name=$topic-source" connector.class=org.apache.kafka.connect.file.FileStreamSourceConnector "file=$work/in" "topic=$topic" \
    transforms=record "transforms.record.type=$transforms.HoistField\$Value" transforms.record.field=line >"$work/source"
  printf '%s\n' "name=$topic-sink" connector.class=org.apache.kafka.connect.file.FileStreamSinkConnector "file=$work/lines" "topics=$topic" \
    transforms=line "transforms.line.type=$transforms.ExtractField\$Value" transforms.line.field=line consumer.override.auto.offset.reset=earliest >"$work/sink"
  PEER_CP=$jars setsid "$PEER/kafka-tool" ConnectStandalone "$work/worker" "$work/source" "$work/sink" &
  member[connect]=$!
  eventually test -e "$work/lines"
  eventually same "$work/in" "$work/lines"
  gone connect
}

# If SECURED names a client configuration, the cluster requires authentication and has ACLs. "open"
# rows cannot use that configuration, and "secured" rows require it.
open() { [ -n "${SECURED:-}" ] || check "$@"; }
secured() { [ -z "${SECURED:-}" ] || check "$@"; }

# as USER PASSWORD [OPTION]: writes the configuration of a SCRAM user, for --command-config "$work/as".
as() {
  grep '^security\|^ssl' "$SECURED" >"$work/as"
  echo "sasl.mechanism=SCRAM-SHA-256" >>"$work/as"
  echo "sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username=\"$1\" password=\"$2\" ${3:-};" >>"$work/as"
}
addUser() { tool ConfigCommand --alter --entity-type users --entity-name "$1" --add-config "SCRAM-SHA-256=[password=$2]"; }
loggedIn() { tool TopicCommand --list --command-config "$work/as" >"$work/topics"; }
lists() { loggedIn && grep -qx "$1" "$work/topics"; }

acls() {
  local topic user; topic=$(fresh java-acls) user=$(fresh u)
  topic "$topic"
  produce "$topic"
  addUser "$user" secret
  as "$user" secret
  ! lists "$topic" || { echo "the topic is listed without a right"; return 1; }
  tool AclCommand --add --allow-principal "User:$user" --consumer --topic "$topic" --group "$topic"
  eventually lists "$topic"
  consume "$topic" --group "$topic" --command-config "$work/as" --command-property auto.offset.reset=earliest >"$work/got"
  same "$work/in" "$work/got"
  tool AclCommand --list --topic "$topic" | grep "principal=User:$user, host=\*, operation=READ" >/dev/null
  tool AclCommand --remove --force --allow-principal "User:$user" --consumer --topic "$topic" --group "$topic"
  eventually eval "! lists $topic"
}

users() {
  local user; user=$(fresh u)
  addUser "$user" secret
  as "$user" secret
  eventually loggedIn
  tool ConfigCommand --alter --entity-type users --entity-name "$user" --entity-type clients --entity-name app --add-config consumer_byte_rate=123456
  tool ConfigCommand --describe --entity-type users --entity-name "$user" --entity-type clients --entity-name app | grep consumer_byte_rate=123456 >/dev/null
  addUser "$user" changed
  as "$user" changed
  eventually loggedIn
  tool ConfigCommand --alter --entity-type users --entity-name "$user" --delete-config SCRAM-SHA-256
  eventually eval '! loggedIn'
}

tokens() {
  local user topic id hmac; user=$(fresh u) topic=$(fresh java-tokens)
  topic "$topic"
  token --create --max-life-time-period -1 --renewer-principal "User:$user" >"$work/token"
  read -r id hmac _ < <(grep 'User:tester' "$work/token" | tail -1)
  as "$id" "$hmac" tokenauth=true
  eventually lists "$topic"
  token --describe --owner-principal User:tester | grep "$id" >/dev/null
  token --renew --renew-time-period -1 --hmac "$hmac"
  token --expire --expiry-time-period -1 --hmac "$hmac"
  eventually eval "! lists $topic"
}
token() { tool DelegationTokenCommand --command-config "$SECURED" "$@"; }

check "console producer and consumer" console
check "classic group: committed, described, reset, deleted" classic
check "KIP-848 group: committed, described, reset, deleted" kip848
check "group of members of both protocols: classic to KIP-848 and back" migration
check "share group (KIP-932): console share consumer" share
check "topics: create, alter, describe, delete" topics
check "reassignment to other replicas" reassignment
check "records deleted, offsets" records
check "verifiable producer and consumer" verifiable
check "ClientCompatibilityTest" compatibility
check "producers described" producers
check "quorum described" quorum
check "features described" features
check "log directories described" logdirs
check "API versions of every node" versions
check "client quotas" quotas
check "SCRAM users" scram
check "preferred leaders elected" election
check "Streams word count, exactly_once_v2" exactlyOnce
check "Streams word count, at_least_once" atLeastOnce
check "Streams word count, streams group (KIP-1071)" streamsGroup
check "Connect file source and sink, standalone" connectStandalone
open "Connect file source and sink, distributed, exactly-once source" connectDistributed
open "MirrorMaker 2, with the group's offsets" mirror
check "Flink SQL, in Avro with the schema registry" flinkRegistry
check "Connect file source and sink, in Avro with the schema registry" connectRegistry
check "performance tools" perf
secured "ACLs: AclCommand adds, lists and removes, and a user may do what they say" acls
secured "SCRAM users and their quotas: ConfigCommand adds, changes and deletes" users
secured "delegation tokens: DelegationTokenCommand creates, renews and expires" tokens
