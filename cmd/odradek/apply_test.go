package main

import (
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"odradek/broker/brokertest"
	"odradek/chaos/apps/simregistry"
	"odradek/cmd/internal/cli/clitest"
	"odradek/internal/admin/desired"
)

// A site is a cluster with an authorizer and a schema registry, and a directory for input files.
type site struct {
	t       *testing.T
	cluster *brokertest.Cluster
	dir     string
}

// superUser exempts the nodes and the commands of a site from ACLs.
var superUser = brokertest.Set("super.users", "User:ANONYMOUS")

func newSite(t *testing.T, options ...brokertest.Option) site {
	handler, err := simregistry.New(time.Now)
	if err != nil {
		t.Fatal(err)
	}
	registry := httptest.NewServer(handler)
	t.Cleanup(registry.Close)
	s := site{t: t, dir: t.TempDir(), cluster: brokertest.Start(t, append(options, brokertest.Set("allow.everyone.if.no.acl.found", "true"),
		brokertest.Set("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"))...)}
	s.write("client", "schema.registry.url="+registry.URL+"\nbootstrap.servers="+s.cluster.Bootstrap()[0])
	return s
}

func (s site) write(name, content string) {
	if err := os.WriteFile(filepath.Join(s.dir, name), []byte(content), 0o600); err != nil {
		s.t.Fatal(err)
	}
}

// run runs a command line, in which @NAME is a file of the site.
func (s site) run(input, line string) result {
	words := strings.Fields(line + " --command-config @client")
	for i, word := range words {
		if name, ok := strings.CutPrefix(word, "@"); ok {
			words[i] = filepath.Join(s.dir, name)
		}
	}
	return execute(s.t, input, words...)
}

// expect checks a command's exit code, and both its outputs against want, as in a step.
func (s site) expect(line string, code int, want string) string {
	s.t.Helper()
	r := s.run("", line)
	if r.code != code || (step{want: want}).mismatch(result{stdout: r.stdout + r.stderr}) != "" {
		s.t.Fatalf("%s: got exit code %d and\n%s%s\nwant %d and %q", line, r.code, r.stdout, r.stderr, code, want)
	}
	return r.stdout
}

const (
	moneySchema = `{"type":"record","name":"Money","fields":[{"name":"cents","type":"long"}]}`
	orderSchema = `{"type":"record","name":"Order","fields":[{"name":"total","type":"Money"}]}`
	clusterFile = `topics:
  orders:
    partitions: 2
    replication-factor: 1
    config: {retention.ms: -1, cleanup.policy: [delete, compact], min.cleanable.dirty.ratio: .50}
acls:
  - {principal: "User:zoë", group: bill, pattern: prefixed, allow: [read, describe]}
quotas:
  - {user: ann, client-id: <default>, config: {producer_byte_rate: 1e6}}
schemas:
  orders-value:
    schema: '` + orderSchema + `'
    compatibility: full
    references: [{name: Money, subject: price}]
  price: {schema: '` + moneySchema + `'}
  proto:
    schema: |
      syntax = "proto3";
      message A { int32 a = 1; }
`
)

func TestApplyConvergesAndItsExportRecreatesTheCluster(t *testing.T) {
	t.Parallel()
	s := newSite(t, superUser, brokertest.Nodes(3))
	s.write("file", clusterFile)
	empty := s.expect("export", 0, "topics: {}")
	s.expect("apply @file", 1, "create topic orders … create acl group bill … create quota … create schema price … Changes pending: 8.")
	s.expect("export", 0, empty)
	s.expect("apply @file --execute --output json", 0, `"done":true … !"done":false`)
	s.expect("apply @file --execute --prune topics,configs,acls,quotas,schemas", 0, "No changes. … !note")

	s.write("file", strings.NewReplacer("partitions: 2", "partitions: 3", "ms: -1", "ms: 5000", "1e6", "2e6",
		`"long"}`, `"long"},{"name":"unit","type":"string","default":""}`).Replace(clusterFile))
	s.expect("apply @file --execute", 0, "partitions: 2 -> 3 … retention.ms: -1 -> 5000 … 1000000 -> 2000000 … update schema orders-value … Changes made: 5.")
	s.expect("apply @file", 0, "No changes.")

	exported, other := s.expect("export", 0, "partitions: 3 … retention.ms: 5000 … unit … !warning"), newSite(t)
	s.write("export", exported)
	s.expect("apply @export --prune topics,configs,acls,quotas,schemas", 0, "No changes.")
	other.write("export", exported)
	other.expect("apply @export --execute", 0, "Changes made: 8.")
	other.expect("export", 0, exported)
}

func TestApplyDeletesOnlyOnRequest(t *testing.T) {
	t.Parallel()
	s := newSite(t, brokertest.Topic("old", 1), brokertest.Topic("_schemas", 1), brokertest.Topic("odradek-mirror-x", 1))
	s.write("file", clusterFile)
	s.expect("apply @file --execute", 0, "!delete topic")
	s.expect("topic --alter --topic orders --config leader.replication.throttled.replicas=*", 0, "")
	s.write("file", "topics: {orders: {}}\nacls: []\nschemas: {orders-value: {file: order.avsc, references: [{name: Money, subject: price}]}}")
	s.write("order.avsc", "\ufeff"+orderSchema+"\r\n")
	s.expect("apply @file --execute", 0, "retention.ms=-1 is not in the file … stay in effect (2) … No changes.")
	s.expect("apply @file --execute --prune quotas", 2, "has no section quotas")
	s.expect("apply @file --prune topics", 1, "delete topic old … Changes pending: 1.")
	s.expect("apply @file --execute --prune configs,schemas", 0, "retention.ms: -1 -> (default) … !throttled … delete schema proto … price: not deleted")
	s.expect("export", 0, "old: … !retention.ms … !proto")
	const nothing = "topics: {}\ngroups: {}\nacls: []\nquotas: []\nschemas: {}\n"
	s.write("file", nothing)
	s.expect("apply @file --execute --prune topics,acls,quotas,schemas", 0, "Changes made: 7.")
	s.expect("export", 0, nothing)
	s.expect("topic --list", 0, "_schemas\nodradek-mirror-x\n")
}

func TestApplyChangesNothingIfAChangeIsRejected(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.write("file", clusterFile)
	s.expect("apply @file --execute", 0, "")
	before := s.expect("export", 0, "")
	for _, c := range []struct{ old, new, want string }{
		{"partitions: 2", "partitions: 1", "file:3: topic orders … cannot be reduced"},
		{"factor: 1", "factor: 3", "file:3: topic orders … odradek reassign"},
		{"retention.ms", "retention.days", "file:3: topic orders … retention.days"},
		{"acls:", "  wide: {replication-factor: 3}\nacls:", "file:7: topic wide: INVALID_REPLICATION_FACTOR"},
		{"producer_byte_rate", "rate", "file:10: quota"},
		{`"long"`, `"string"`, "file:16: schema price: the registry would reject it"},
		{"subject: price", "subject: gone", "file:12: schema orders-value: reference Money"},
	} {
		s.write("file", strings.NewReplacer(c.old, c.new, "topics:", "topics:\n  fine:").Replace(clusterFile))
		s.expect("apply @file --execute", 2, "nothing was changed … "+c.want)
		s.expect("export", 0, before)
	}
}

func TestApplyWithASchemaThatCannotBecomeTheLatest(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.write("int", `"int"`)
	s.write("long", `"long"`)
	s.write("string", `"string"`)
	s.write("file", "schemas: {s: {file: int, compatibility: BACKWARD}}")
	s.expect("apply @file --execute", 0, "")
	s.write("rejected", "schemas: {s: {file: string, compatibility: FORWARD}}")
	s.expect("apply @rejected --execute", 2, "stopped after 0 of 2")
	s.expect("apply @file", 0, "No changes.")
	s.expect("schema register --subject s --file @long", 0, "version 2")
	s.expect("apply @file", 1, "the latest is 2")
	s.expect("apply @file --execute", 2, "nothing was changed … delete the later versions")
}

func TestApplyLeavesMirrorTopicsToTheirSource(t *testing.T) {
	t.Parallel()
	s := newSite(t, brokertest.Topic("m", 1, "mirror.source=fYn54MwcRi-XasTIFr6Lcg/RBXLkrxFTsSVWLzWqt2pTA"))
	s.write("file", "topics: {m: {config: {retention.ms: 1}}}")
	s.expect("apply @file --execute", 2, "from its source")
	s.write("file", "topics: {m: {config: {local.retention.ms: 1}}}")
	s.expect("apply @file --execute", 0, "Changes made: 1.")
	s.write("file", "topics: {}")
	s.expect("apply @file --execute --prune topics", 0, "topic m: not deleted … No changes.")
}

func TestAUserWhoMayOnlyDescribeSeesDrift(t *testing.T) {
	t.Parallel()
	s := newSite(t, brokertest.Topic("t", 1))
	s.write("file", "acls: [{principal: 'User:*', topic: t, allow: [describe, describe_configs]}]")
	s.expect("apply @file --execute", 0, "")
	s.write("file", "topics: {t: {partitions: 2}}")
	s.expect("apply @file", 1, "partitions: 1 -> 2 … not validated")
	s.expect("apply @file --execute", 2, "nothing was changed … TOPIC_AUTHORIZATION_FAILED")
}

func TestSchemaCommands(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.write("money", moneySchema)
	s.write("order", orderSchema)
	s.write("text", strings.Replace(moneySchema, "long", "string", 1))
	s.write("empty", "\n")
	s.expect("schema list --output json", 0, "[]")
	s.expect("schema check --subject a/b --file @money", 0, "no version to compare")
	s.expect("schema register --subject a/b --file @money", 0, "version 1 of a/b, with the ID 1")
	s.write("fetched", s.expect("schema get --subject a/b", 0, `"name": "cents"`))
	s.expect("schema register --subject a/b --file @fetched", 0, "version 1 of a/b")
	s.expect("schema check --subject a/b --file @text", 1, "would reject … TYPE_MISMATCH")
	s.expect("schema check --subject a/b --file @money --output json", 0, `{"compatible":true,"versions":1}`)
	s.expect("schema register --subject a/b --file @text", 2, "409")
	s.expect("schema register --subject a/b --file @empty", 2, "the schema is empty")
	s.expect("schema register --subject o --file @order --reference Money=a/b:latest", 0, "ID 2")
	s.expect("schema get --id 2 --output json", 0, `"id":2 … "subject":"a/b","version":1`)
	s.expect("schema get --subject o --version 2", 2, "404")
	s.expect("schema list", 0, "a/b      1        1   AVRO\no        1        2   AVRO\n")
}

func TestTheFileOfApplyMayHaveAnyEncoding(t *testing.T) {
	clitest.CheckEncodings(t, clusterFile+"# A last line of its own keeps the newline out of the schema.\n", func(name string) (*desired.State, error) { return desired.ReadFiles(name) })
}
