//go:build e2e

package e2e

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/ports"
	"odradek/broker/base/testutil"
	"odradek/broker/protocol/admintest"
	"odradek/compat/released"
)

// The commits of the releases from which clusters are upgraded.
const (
	oldestRelease   = "061cb47" // supports only metadata.version 4.2
	previousRelease = "fbe21066"
)

// obsoleteReleases are the releases that can't run together with the current build.
var obsoleteReleases = []string{"e7b7b3a2", "f35f1b53", "d28ddae3", "302f8e01", "2eaa27a2", "bb256b8", oldestRelease}

var allReleases = flag.Bool("all-releases", false, "upgrade from every release, not only from the previous one")

// upgradeAdvice is part of the messages that name the ways to upgrade from an obsolete release.
const upgradeAdvice = "upgrade in steps"

// loadTopic is the topic that is under load while nodes are upgraded and downgraded.
const loadTopic = "load"

// TestRollingUpgrade takes a cluster of the previous release to the current build and back, one node
// at a time and under load. From an earlier release that must be rejected, and an upgrade with all
// nodes stopped must work. The data that clients see must stay the same.
func TestRollingUpgrade(t *testing.T) {
	t.Run(previousRelease, rollingUpgrade)
	if *allReleases {
		for _, release := range obsoleteReleases {
			t.Run(release, func(t *testing.T) { stoppedUpgrade(t, release) })
		}
	}
}

// startRelease starts a cluster of a release and fills it. It also returns the release's program.
func startRelease(t *testing.T, release string) (c *mixedCluster, old string) {
	t.Helper()
	old = buildRelease(t, release)
	c = &mixedCluster{dir: t.TempDir(), port: ports.Block(t), oldHasACLs: release != oldestRelease}
	t.Cleanup(func() { c.stopAll(t) })
	for id := 1; id <= clusterNodes; id++ {
		c.start(t, id, old)
	}
	c.awaitHealthy(t)
	if err := released.Fill(t.Context(), c.address(1)); err != nil {
		t.Fatal(err)
	}
	return c, old
}

func rollingUpgrade(t *testing.T) {
	c, old := startRelease(t, previousRelease)
	before := c.contents(t)
	load := startLoad(t, loadTopic, c.options())

	c.roll(t, program)
	compareContents(t, "after the upgrade", c.contents(t), before)
	c.useFeatures(t)
	if err := c.addACL(t); err != nil {
		t.Errorf("creating an ACL after the upgrade failed: %v", err)
	}
	before = c.contents(t)

	c.roll(t, old)
	compareContents(t, "after the downgrade", c.contents(t), before)
	load.check(t)

	c.roll(t, program)
	compareContents(t, "after the second upgrade", c.contents(t), before)
	load.check(t)
	load.finish(t)
}

func stoppedUpgrade(t *testing.T, release string) {
	c, old := startRelease(t, release)
	before := c.contents(t)

	c.checkRejected(t, 1, program, old)
	if !c.logged(1, upgradeAdvice) {
		t.Error("the current build exited among running old nodes, but did not name the ways to upgrade")
	}
	compareContents(t, "after the rejected upgrade", withoutLag(c.contents(t)), withoutLag(before))

	// Node 3 returns last, so the others must start despite its stale registration.
	c.kill(3)
	c.stop(t, 1)
	c.kill(2)
	c.start(t, 1, program)
	c.start(t, 2, program)
	c.awaitServing(t, 1, 2)
	c.start(t, 3, program)
	c.awaitHealthy(t)
	compareContents(t, "after the upgrade", c.contents(t), before)
	c.useFeatures(t)
	before = c.contents(t)

	c.checkRejected(t, 3, old, program)
	if !c.logged(1, "node rejected: its release") && !c.logged(2, "node rejected: its release") {
		t.Error("an old node exited, but the active controller did not log the reason")
	}
	compareContents(t, "after the rejected downgrade", withoutLag(c.contents(t)), withoutLag(before))

	if release == oldestRelease {
		c.finalize(t)
	}
	if err := c.addACL(t); err != nil {
		t.Errorf("creating an ACL after the upgrade failed: %v", err)
	}
}

// finalize raises metadata.version from 4.2, which enables ACLs.
func (c *mixedCluster) finalize(t *testing.T) {
	t.Helper()
	if err := c.addACL(t); !errors.Is(err, kerr.UnsupportedVersion) || !strings.Contains(err.Error(), "odradek cluster upgrade finalize") {
		t.Errorf("creating an ACL before the upgrade is finalized returned %v, want UNSUPPORTED_VERSION with the command that finalizes", err)
	}
	if out, err := exec.Command(program, "cluster", "upgrade", "finalize", "--bootstrap-server", c.address(1)).CombinedOutput(); err != nil {
		t.Fatalf("cluster upgrade finalize: %v: %s", err, out)
	}
}

// buildRelease builds a release from the repository's history, with the version of hashicorp/raft
// that this module uses. Releases before 0.4.0 name v1.8.0, which the project no longer downloads.
func buildRelease(t *testing.T, release string) string {
	t.Helper()
	if out, err := exec.Command("git", "cat-file", "-e", release+"^{commit}").CombinedOutput(); err != nil {
		t.Skipf("git does not have release %s, so nothing can be upgraded from it; a shallow clone gets it by git fetch --unshallow: %s", release, out)
	}
	source, build := t.TempDir(), filepath.Join(t.TempDir(), "odradek-"+release)
	script := fmt.Sprintf("git -C ../ archive %s | tar -x -C %q && cd %[2]q && export GOWORK=off && "+
		"go mod edit -require github.com/hashicorp/raft@v1.7.3 -require github.com/hashicorp/go-metrics@v0.5.4 && "+
		"go build -mod=mod -trimpath -o %q ./cmd/odradek", release, source, build)
	if out, err := exec.Command("bash", "-o", "pipefail", "-c", script).CombinedOutput(); err != nil {
		t.Fatalf("build %s: %v: %s", release, err, out)
	}
	return build
}

// mixedCluster is a cluster whose nodes run different builds.
type mixedCluster struct {
	dir   string
	port  int
	nodes [clusterNodes + 1]*mixedNode // by node ID

	oldHasACLs bool // the release that the cluster starts with supports ACLs
}

type mixedNode struct {
	process *exec.Cmd
	exited  chan struct{}
}

func (c *mixedCluster) address(id int) string { return fmt.Sprintf("127.0.0.1:%d", c.port+id-1) }

func (c *mixedCluster) logFile(id int) string {
	return filepath.Join(c.dir, fmt.Sprintf("node-%d.log", id))
}

func (c *mixedCluster) start(t *testing.T, id int, build string) {
	t.Helper()
	var voters []string
	for each := 1; each <= clusterNodes; each++ {
		voters = append(voters, fmt.Sprintf("%d@127.0.0.1:%d", each, c.port+10+each-1))
	}
	arguments := []string{
		"serve", "--data", filepath.Join(c.dir, strconv.Itoa(id)), "--node-id", strconv.Itoa(id), "--listen", c.address(id), "--controllers", strings.Join(voters, ","),
		"--set", "default.replication.factor=3", "--set", "min.insync.replicas=2", "--set", "group.initial.rebalance.delay.ms=0",
	}
	if build == program || c.oldHasACLs { // release 0.1.0 rejects these keys
		arguments = append(arguments, "--set", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "--set", "super.users=User:ANONYMOUS")
	}
	log, err := os.OpenFile(c.logFile(id), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	n := &mixedNode{process: exec.Command(build, arguments...), exited: make(chan struct{})}
	n.process.Stdout, n.process.Stderr = log, log
	if err := n.process.Start(); err != nil {
		t.Fatal(err)
	}
	go func() {
		_ = n.process.Wait() // the node's log explains the exit
		close(n.exited)
	}()
	c.nodes[id] = n
}

func (c *mixedCluster) stop(t *testing.T, id int) {
	t.Helper()
	n := c.nodes[id]
	_ = n.process.Process.Signal(syscall.SIGTERM) // it may have exited already
	select {
	case <-n.exited:
	case <-time.After(eventTimeout):
		_ = n.process.Process.Kill()
		t.Errorf("node %d did not stop within %v", id, eventTimeout)
	}
}

func (c *mixedCluster) kill(id int) {
	_ = c.nodes[id].process.Process.Kill() // it may have exited already
	<-c.nodes[id].exited
}

func (c *mixedCluster) logged(id int, text string) bool {
	log, err := os.ReadFile(c.logFile(id))
	return err == nil && strings.Contains(string(log), text)
}

func (c *mixedCluster) stopAll(t *testing.T) {
	for id, n := range c.nodes {
		if n != nil {
			c.stop(t, id)
		}
	}
	if t.Failed() {
		(&cluster{dir: c.dir}).showLogs(t)
	}
}

// roll performs a rolling restart onto the given build.
func (c *mixedCluster) roll(t *testing.T, build string) {
	t.Helper()
	for id := 1; id <= clusterNodes; id++ {
		c.stop(t, id)
		c.start(t, id, build)
		c.awaitHealthy(t)
	}
}

// options returns the franz-go options that every client of the cluster needs.
func (c *mixedCluster) options() []kgo.Opt {
	seeds := make([]string, clusterNodes)
	for i := range seeds {
		seeds[i] = c.address(i + 1)
	}
	return []kgo.Opt{kgo.SeedBrokers(seeds...), kgo.MetadataMinAge(metadataMinAge)}
}

func (c *mixedCluster) client(t *testing.T, options ...kgo.Opt) *kgo.Client {
	t.Helper()
	cl, err := kgo.NewClient(append(c.options(), options...)...)
	if err != nil {
		t.Fatal(err)
	}
	return cl
}

// awaitHealthy waits until every node is serving and every replica is in sync.
func (c *mixedCluster) awaitHealthy(t *testing.T) {
	t.Helper()
	cl := c.client(t)
	defer cl.Close()
	admin := kadm.NewClient(cl)
	testutil.RetryWithin(t, eventTimeout, "a healthy cluster", func() error {
		for id := 1; id <= clusterNodes; id++ {
			select {
			case <-c.nodes[id].exited:
				t.Fatalf("node %d exited", id)
			default:
			}
		}
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		all, err := admin.Metadata(ctx)
		if err != nil {
			return err
		}
		return checkHealth(all)
	})
}

// awaitServing waits until exactly the given nodes are serving.
func (c *mixedCluster) awaitServing(t *testing.T, ids ...int32) {
	t.Helper()
	cl := c.client(t)
	defer cl.Close()
	testutil.RetryWithin(t, eventTimeout, fmt.Sprintf("the nodes %v to serve", ids), func() error {
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		brokers, err := kadm.NewClient(cl).ListBrokers(ctx)
		if err == nil && !slices.Equal(brokers.NodeIDs(), ids) {
			err = fmt.Errorf("the nodes %v are serving", brokers.NodeIDs())
		}
		return err
	})
}

func checkHealth(all kadm.Metadata) (problem error) {
	if len(all.Brokers) < clusterNodes {
		return fmt.Errorf("only %d nodes are serving", len(all.Brokers))
	}
	all.Topics.EachPartition(func(p kadm.PartitionDetail) {
		if len(p.ISR) < len(p.Replicas) || p.Leader < 0 {
			problem = fmt.Errorf("%s-%d has leader %d, ISR %v and replicas %v", p.Topic, p.Partition, p.Leader, p.ISR, p.Replicas)
		}
	})
	return problem
}

// contents returns everything that a client can read, except for the topic under load.
func (c *mixedCluster) contents(t *testing.T) []string {
	t.Helper()
	lines, err := released.Print(t.Context(), c.address(2))
	if err != nil {
		t.Fatal(err)
	}
	return slices.DeleteFunc(lines, func(line string) bool { return strings.Contains(line, strconv.Quote(loadTopic)) })
}

var shareLag = regexp.MustCompile(`"Lag":-?\d+,`)

// withoutLag removes the lag of share groups from contents. It is not stored, and a coordinator may
// report it as unknown just after the partition's leader has restarted.
func withoutLag(contents []string) (lines []string) {
	for _, line := range contents {
		lines = append(lines, shareLag.ReplaceAllString(line, ""))
	}
	return lines
}

func compareContents(t *testing.T, when string, got, want []string) {
	t.Helper()
	for _, line := range want {
		if at, found := slices.BinarySearch(got, line); !found {
			t.Errorf("%s, this line is missing: %.1000s\nthe nearest lines are: %.1000s", when, line, got[max(at-1, 0):min(at+1, len(got))])
			return
		}
	}
	if len(got) != len(want) {
		t.Errorf("%s, the contents have %d lines, want %d", when, len(got), len(want))
	}
}

// useFeatures makes the current build write the data that it may write before the upgrade is
// finalized.
func (c *mixedCluster) useFeatures(t *testing.T) {
	t.Helper()
	cl := c.client(t, kgo.DefaultProduceTopic("upgraded"), kgo.TransactionalID("upgraded"))
	defer cl.Close()
	admin, ctx, value := kadm.NewClient(cl), t.Context(), func(s string) *string { return &s }
	err := admintest.CreateTopic(ctx, cl, admintest.Topic("upgraded", 2, 3, "retention.ms=-1", "compression.type=zstd"))
	if err == nil {
		err = cl.BeginTransaction()
	}
	if err == nil {
		err = errors.Join(cl.ProduceSync(ctx, kgo.StringRecord("by today's build")).FirstErr(), cl.EndTransaction(ctx, kgo.TryCommit))
	}
	if err == nil {
		offsets := kadm.Offsets{}
		offsets.Add(kadm.Offset{Topic: "upgraded", Partition: 1, At: 0, LeaderEpoch: -1, Metadata: "new"})
		err = admin.CommitAllOffsets(ctx, "g", offsets)
	}
	if err == nil {
		_, err = admin.AlterClientQuotas(ctx, []kadm.AlterClientQuotaEntry{{
			Entity: kadm.ClientQuotaEntity{{Type: "user", Name: value("ann")}, {Type: "client-id", Name: value("fast")}}, Ops: []kadm.AlterClientQuotaOp{{Key: "consumer_byte_rate", Value: 1 << 30}},
		}})
	}
	if err == nil {
		_, err = admin.AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{{User: "ann", Mechanism: kadm.ScramSha512, Iterations: 4096, Password: "secret"}})
	}
	if err != nil {
		t.Fatal(err)
	}
}

func (c *mixedCluster) addACL(t *testing.T) error {
	t.Helper()
	cl := c.client(t)
	defer cl.Close()
	req := kmsg.NewPtrCreateACLsRequest()
	req.Creations = []kmsg.CreateACLsRequestCreation{{
		ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: "plain", ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
		Principal: "User:ann", Host: "*", Operation: kmsg.ACLOperationRead, PermissionType: kmsg.ACLPermissionTypeAllow,
	}}
	resp, err := req.RequestWith(t.Context(), cl)
	if err != nil {
		return err
	}
	result := resp.Results[0]
	if err := kerr.ErrorForCode(result.ErrorCode); err != nil {
		return fmt.Errorf("%w: %s", err, *result.ErrorMessage)
	}
	return nil
}

// checkRejected restarts a node with a build that can't run with the other nodes. The node must exit
// with an error, and must then start again with the build of the others.
func (c *mixedCluster) checkRejected(t *testing.T, id int, rejected, others string) {
	t.Helper()
	c.stop(t, id)
	c.start(t, id, rejected)
	select {
	case <-c.nodes[id].exited:
	case <-time.After(eventTimeout):
		t.Fatalf("node %d is still running %s, want it to exit", id, rejected)
	}
	if c.nodes[id].process.ProcessState.Success() {
		t.Errorf("node %d exited with code 0, want a failure", id)
	}
	c.start(t, id, others)
	c.awaitHealthy(t)
}
