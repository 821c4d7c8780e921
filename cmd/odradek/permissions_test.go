package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
	"odradek/broker/config"
	"odradek/broker/protocol/permission"
	"odradek/broker/tier/store/dirstore"
	"odradek/cmd/internal/cli"
	"odradek/internal/mirror"
)

// permissionCase is a command with the permissions that the manual lists for it.
type permissionCase struct {
	// row starts the command's row in the table of docs/security.md.
	row   string
	nodes int
	// setup runs as a super user. In all lines, @NAME is a file of the test, and a line that starts
	// with "source " goes to a second cluster.
	setup []string
	line  string
	// done is what the command prints if it has done its whole job.
	done string
	// readOnly is set for a command that reports what it could not check, instead of stopping.
	readOnly bool
}

// grant is one permission of a row. resource holds the flags of `odradek acl`.
type grant struct{ operation, resource string }

// manualResources maps the manual's resources to those of the cases.
var manualResources = map[string]string{
	"the cluster": "--cluster", "all topics": "-t *", "all groups": "-g *", "the topic": "-t t --resource-pattern-type prefixed",
	"the topics": "-t t --resource-pattern-type prefixed", "the group": "-g g", "the groups": "-g g", "the new name": "-t new",
	"the mirrored topics": "-t t", "the mirrored groups": "-g g",
	"the topic `odradek-mirror-question`": "-t odradek-mirror-question", "the [state topic]": "-t odradek-mirror-state- --resource-pattern-type prefixed",
	"the topic with the mirror's": "-t odradek-mirror-health.reports",
}

var (
	operationName = regexp.MustCompile(`\b(Read|Write|Create|Delete|(Alter|Describe)(Configs)?)\b`)
	changeByUser  = regexp.MustCompile(`(?m)^\d+ +\S+ +User:user`)
	changeID      = regexp.MustCompile(`(?m)^\d+`)
)

func grantsOf(t *testing.T, operations, resource string) (grants []grant) {
	t.Helper()
	flags := manualResources[resource]
	for start, each := range manualResources {
		if flags == "" && strings.HasPrefix(resource, start) && len(start) > len("the topics") {
			flags = each
		}
	}
	if flags == "" {
		t.Fatalf("the manual names the resource %q, which this test does not know", resource)
	}
	for _, operation := range operationName.FindAllString(operations, -1) {
		grants = append(grants, grant{operation, flags})
	}
	return grants
}

// listedGrants reads a row such as "| `undo` | Read and Create on the topic; Describe on the cluster |".
func listedGrants(t *testing.T, row string) (grants []grant) {
	t.Helper()
	page, err := os.ReadFile(repository + "/docs/security.md")
	testutil.Must(t, err)
	_, rest, found := strings.Cut(string(page), "\n| "+row+" | ")
	if !found {
		t.Fatalf("docs/security.md has no row %s", row)
	}
	cell, _, _ := strings.Cut(rest, " |")
	for part := range strings.SplitSeq(cell, "; ") {
		operations, resource, _ := strings.Cut(part, " on ")
		grants = append(grants, grantsOf(t, operations, resource)...)
	}
	return grants
}

// mirrorGrants reads the table after a sentence of docs/mirroring.md, without its optional parts.
func mirrorGrants(t *testing.T, sentence string) (grants []grant) {
	t.Helper()
	page, err := os.ReadFile(repository + "/docs/mirroring.md")
	testutil.Must(t, err)
	_, rest, _ := strings.Cut(string(page), sentence+"\n\n| resource | permissions |\n|---|---|\n")
	table, _, _ := strings.Cut(rest, "\n\n")
	for line := range strings.SplitSeq(table, "\n") {
		resource, operations, _ := strings.Cut(strings.Trim(line, "| "), " | ")
		if operations, _, _ = strings.Cut(operations, "."); !strings.Contains(resource, "optional") {
			grants = append(grants, grantsOf(t, operations, resource)...)
		}
	}
	return grants
}

var permissionCases = []permissionCase{
	{row: "`undo --topic`", setup: []string{"topic create t", "topic delete t"}, line: "undo --topic t --execute", done: "Done"},
	{row: "`undo --topic`, under another name", setup: []string{"topic create t", "topic delete t"}, line: "undo --topic t --as new --execute", done: "Done"},
	{row: "`undo --replace`", setup: replaceSetup, line: "undo --topic t --replace --execute", done: "Done"},
	{row: "`undo --append`", setup: appendSetup, line: "undo --topic t --append --execute", done: "Done"},
	{row: "`undo --append`, if the renamed topic was deleted", setup: append(slices.Clip(appendSetup), "topic delete .*-replaced-.*"), line: "undo --topic t --append --execute", done: "Done"},
	{row: "`undo --erase`", setup: []string{"topic create t", "topic delete t"}, line: "undo --topic t --erase --execute", done: "Done"},
	{
		row:   "`undo` of offsets",
		setup: []string{"topic create t -p 2", "produce t --partition 0", "group reset g -t t:0 --to-earliest --execute", "group reset g -t t --to-latest --execute", "changes --group g"},
		line:  "undo --group g --execute", done: "Set t-0: 1 -> 0 … Set t-1: 0 -> (none) … Done",
	},
	{row: "`undo` of a topic's settings", setup: []string{"topic create t", "config alter topic t retention.ms=9000000"}, line: "undo LAST --execute", done: "Done"},
	{row: "`undo` of ACLs", setup: []string{"acl add --allow-principal User:eve --operation read -t t"}, line: "undo LAST --execute", done: "Remove the ACL … Done"},
	{row: "`apply` of topics", setup: []string{"topic create t -p 1", "topic create t-old"}, line: "apply @topics --prune topics --execute", done: "Changes made: 4."},
	{row: "`apply` of group settings", line: "apply @groups --execute", done: "Changes made: 1."},
	{row: "`apply` of quotas and ACLs", line: "apply @access --execute", done: "Changes made: 2."},
	{row: "`cluster maintenance`", setup: []string{"topic create t --if-not-exists"}, line: "cluster maintenance 1 --undo", done: "node 1 is not in maintenance"},
	{row: "`cluster drain`", nodes: 2, setup: []string{"topic create t --replica-assignment 2 --if-not-exists"}, line: "cluster drain 2 --yes", done: "1 partitions changed"},
	{row: "`cluster balance`", nodes: 2, setup: unevenSetup, line: "cluster balance --yes", done: "balanced: 2 partitions changed"},
	{row: "either with `--throttle`", nodes: 2, setup: unevenSetup, line: "cluster balance --yes --throttle 1GiB", done: "balanced: 2 partitions changed"},
	{row: "`quorum describe`", line: "quorum describe", done: "leader"},
	{row: "the `quorum` commands that change a running cluster", nodes: 2, line: "quorum remove-controller --controller-id 2", done: "no longer a voter"},
	{
		row: "`restore`", line: "restore --from file://@store --execute", done: "restored_topics=1 … failed=0",
		setup: []string{"source topic create t", "source group reset g -t t --to-earliest --execute", "source config alter -g g share.auto.offset.reset=earliest", "source backup now"},
	},
	{row: "`doctor`", setup: []string{"topic create t", "group reset g -t t --to-earliest --execute"}, line: "doctor", done: "!not checked", readOnly: true},
}

var (
	replaceSetup = []string{"topic create t", "topic delete t", "topic create t", "produce t"}
	// The line "exchange" has the effect of an interrupted --replace.
	appendSetup = append(slices.Clip(replaceSetup), "exchange")
	unevenSetup = []string{"topic create t --replica-assignment 1,1,1,1 --if-not-exists"}
)

// securedSite has clusters whose users are admin, a super user, and user0, user1 and so on.
type securedSite struct {
	t        *testing.T
	dir      string
	clusters map[string]*brokertest.Cluster
}

const securedUsers = 40

func newSecuredSite(t *testing.T) securedSite {
	s := securedSite{t, t.TempDir(), map[string]*brokertest.Cluster{}}
	s.write("topics", "topics: {t: {partitions: 2, config: {segment.ms: 9000000}}, t-new: {}}")
	s.write("groups", "groups: {g: {config: {share.auto.offset.reset: earliest}}}")
	s.write("access", "quotas: [{user: eve, config: {consumer_byte_rate: 1000}}]\nacls: [{principal: 'User:eve', topic: t, allow: [read]}]")
	return s
}

func (s securedSite) write(name, content string) string {
	path := filepath.Join(s.dir, name)
	testutil.Must(s.t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

const plainLogin = `org.apache.kafka.common.security.plain.PlainLoginModule required username="%s" password="p"`

func (s securedSite) start(name string, nodes int) {
	logins := fmt.Sprintf(plainLogin, "admin") + ` user_admin="p"`
	for i := range securedUsers {
		logins += fmt.Sprintf(` user_user%d="p"`, i)
	}
	store := filepath.Join(s.dir, "store")
	options := []brokertest.Option{brokertest.Nodes(nodes), brokertest.ObjectStore(dirstore.New(store, func(context.Context) bool { return true }))}
	for _, setting := range []string{
		"listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT", "sasl.enabled.mechanisms=PLAIN", "sasl.mechanism.inter.broker.protocol=PLAIN",
		"listener.name.plaintext.plain.sasl.jaas.config=" + logins + ";", "super.users=User:admin;User:ANONYMOUS",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "remote.log.storage.url=file://" + store,
	} {
		key, value, _ := strings.Cut(setting, "=")
		options = append(options, brokertest.Set(key, value))
	}
	s.clusters[name] = brokertest.Start(s.t, options...)
}

// config returns a client's configuration file.
func (s securedSite) config(cluster, user string) string {
	return s.write(cluster+user, fmt.Sprintf("bootstrap.servers=%s\nsecurity.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config="+plainLogin+";", s.clusters[cluster].Bootstrap()[0], user))
}

func (s securedSite) run(user, line string) result {
	return execute(s.t, "a\n", s.arguments(user, line)...)
}

// arguments splits a line, and starts its cluster if necessary.
func (s securedSite) arguments(user, line string) []string {
	cluster := ""
	if rest, ok := strings.CutPrefix(line, "source "); ok {
		cluster, line = "source", rest
	}
	if s.clusters[cluster] == nil {
		s.start(cluster, 1)
	}
	return append(strings.Fields(strings.ReplaceAll(line, "@", s.dir+"/")), "--command-config", s.config(cluster, user))
}

// admin runs a line as a super user. It waits until the history has a reset that the line lists.
func (s securedSite) admin(line string) (r result) {
	s.t.Helper()
	testutil.Eventually(s.t, line, func() bool {
		if r = s.run("admin", line); r.code != 0 {
			s.t.Fatalf("%s: got %+v, want success", line, r)
		}
		return line != "changes --group g" || strings.Contains(r.stdout, "t-0: 0 -> 1")
	})
	return r
}

// allow gives userN all grants but the Nth, so that the last user has them all.
func (s securedSite) allow(cluster string, grants []grant, first, users int) {
	for i, g := range grants {
		line := cluster + "acl add --operation " + g.operation + " " + g.resource
		for user := range users {
			if user != first+i {
				line += fmt.Sprint(" --allow-principal User:user", user)
			}
		}
		s.admin(line)
	}
}

// names reports whether a text names a missing grant's operation. If the user has no other grant that
// implies the same Describe or DescribeConfigs, the command may stop at that.
func names(text string, missing grant, all []grant) bool {
	implied := func(g grant) string {
		switch {
		case g.operation == "Create":
			return g.operation
		case strings.HasSuffix(g.operation, "Configs"):
			return "DescribeConfigs"
		}
		return "Describe"
	}
	accepted := missing.operation
	if !slices.ContainsFunc(all, func(g grant) bool {
		return g != missing && g.resource == missing.resource && implied(g) == implied(missing)
	}) {
		accepted += "|" + implied(missing)
	}
	return regexp.MustCompile(`\b(` + accepted + `)\b`).MatchString(text)
}

func TestCommandsNeedExactlyTheirListedPermissions(t *testing.T) {
	t.Parallel()
	for _, test := range permissionCases {
		t.Run(strings.ReplaceAll(test.row, "`", ""), func(t *testing.T) {
			t.Parallel()
			s, grants := newSecuredSite(t), listedGrants(t, test.row)
			s.start("", cmp.Or(test.nodes, 1))
			s.allow("", grants, 0, len(grants)+1)
			for _, line := range test.setup {
				if line == "exchange" {
					exchangeOnly(t, s.clusters[""], "t", kgo.SASL(plain.Auth{User: "admin", Pass: "p"}.AsMechanism()))
				} else {
					s.admin(line)
				}
			}
			line := test.line
			if before, after, found := strings.Cut(line, "LAST"); found {
				line = before + changeID.FindString(s.admin("changes --limit 1").stdout) + after
			}
			var denied sync.WaitGroup
			for i, g := range grants {
				arguments := s.arguments(fmt.Sprint("user", i), line)
				denied.Go(func() {
					r := execute(t, "", arguments...)
					output := r.stdout + r.stderr
					if r.code == 0 || test.readOnly && !strings.Contains(output, "not checked") || !test.readOnly && !names(output, g, grants) {
						t.Errorf("without %v: got exit code %d and\n%s\nwant a failure that names the permission, or what was not checked", g, r.code, output)
					}
				})
			}
			denied.Wait()
			if history := s.admin("changes").stdout; changeByUser.MatchString(history) {
				t.Fatalf("a user who lacks a permission of %v has made changes:\n%s", grants, history)
			}
			r := s.run(fmt.Sprint("user", len(grants)), line)
			if test.readOnly {
				r.code = 0 // it may have findings
			}
			if problem := (step{want: test.done}).mismatch(r); problem != "" {
				t.Errorf("with the listed permissions: %s", problem)
			}
		})
	}
}

// A mirror names a missing permission first, and then copies what it can.
func TestMirrorNamesEachMissingPermission(t *testing.T) {
	t.Parallel()
	s := newSecuredSite(t)
	source, target := mirrorGrants(t, "these permissions on the source:"), mirrorGrants(t, "these permissions on the target:")
	all := slices.Concat(source, target)
	s.allow("source ", source, 0, len(all)+1)
	s.allow("", target, len(source), len(all)+1)
	for _, line := range []string{"topic create t -p 1", "produce t", "group reset g -t t --to-latest --execute"} {
		s.admin("source " + line)
	}
	mirrorAs := func(user int) []string {
		name := fmt.Sprint("user", user)
		return []string{"mirror", "--once", "--topics", "t", "--from-config", s.config("source", name), "--to-config", s.config("", name)}
	}
	for i, g := range all {
		cluster := map[bool][]grant{true: source, false: target}[i < len(source)]
		if first := firstNotice(t, mirrorAs(i)); !names(first, g, cluster) {
			t.Errorf("without %v: got %q, want the permission's name first", g, first)
		}
	}
	if r := execute(t, "", mirrorAs(len(all))...); r.code != 0 || strings.Contains(r.stderr, "permission") || !strings.Contains(r.stdout, "1 records copied") {
		t.Fatalf("with the listed permissions: got %+v, want a complete copy", r)
	}
}

func TestPromoteStopsIfItMayNotCheckTheSource(t *testing.T) {
	t.Parallel()
	s := newSite(t, brokertest.Topic("t", 1, config.MirrorSource+"=source/"))
	s.expect("acl add --allow-principal User:mirror --operation all -t "+mirror.HealthTopic, 0, "")
	promote := []string{"mirror", "promote", "--to", s.cluster.Bootstrap()[0]}
	if r := execute(t, "", append(promote, "--topics", "t")...); r.code != 2 || !strings.Contains(r.stderr, "Read on topic "+mirror.HealthTopic) {
		t.Errorf("got %+v, want a failure that names the permission", r)
	}
	if r := execute(t, "", append(promote, "--accept-loss")...); r.code != 0 {
		t.Errorf("with --accept-loss: got %+v, want success", r)
	}
}

func TestOnlyWhoMayDescribeTheClusterLearnsOfHiddenTopics(t *testing.T) {
	t.Parallel()
	s := newSite(t, brokertest.Topic("hidden", 1))
	client, err := kgo.NewClient(kgo.SeedBrokers(s.cluster.Bootstrap()...))
	testutil.Must(t, err)
	defer client.Close()
	for _, test := range []struct {
		resource string
		learns   bool
	}{{"-t hidden", true}, {"--cluster", false}} {
		s.expect("acl add --allow-principal User:other --operation all "+test.resource, 0, "")
		err := permission.Require(t.Context(), client, permission.OnTopic(permission.AllTopics, permission.Describe)...)
		if errors.As(err, new(permission.Missing)) != test.learns {
			t.Errorf("without access to %s: got %v, want a missing permission: %t", test.resource, err, test.learns)
		}
	}
}

// firstNotice runs a command until it has written to standard error, and returns that.
func firstNotice(t *testing.T, arguments []string) string {
	ctx, cancel := context.WithTimeout(t.Context(), commandTimeout)
	defer cancel()
	stderr := &firstWrite{written: cancel}
	command := root()
	command.SetOut(new(lockedBuffer))
	command.SetErr(stderr)
	cli.ReportError(stderr, cli.Execute(ctx, command, arguments))
	return stderr.text
}

type firstWrite struct {
	once    sync.Once
	text    string
	written func()
}

func (w *firstWrite) Write(p []byte) (int, error) {
	w.once.Do(func() { w.text = string(p); w.written() })
	return len(p), nil
}
