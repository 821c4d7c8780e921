//go:build linux

package main

import (
	"cmp"
	"crypto/x509"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/bench/capacity"
	"odradek/bench/internal/jit"
)

// A spec describes the cluster that a row needs.
type spec struct {
	nodes    int
	voters   int      // for odradek; the default is the first three nodes
	settings []string // as key=value
	// With zones, the nodes reach each other through relays, and serve neither TLS nor metrics.
	// With tiered, they have a store in a directory.
	tls, zones, metrics, tiered bool
	kafkaHeap                   string
	owner                       string // if set, all sides use the cluster of this side
}

// The listeners of a node. Each has its own range of ports.
const (
	plainListener = iota
	controllerListener
	extraListener   // for TLS with SCRAM, or for the other nodes with zones
	relayListener   // in front of that with zones
	metricsListener = relayListener
)

// cluster holds the nodes of one side, and a client for them.
type cluster struct {
	nodes
	side      side
	spec      spec
	key       string
	pids      map[int]int // of the nodes that should be running
	client    *kgo.Client
	compilers jit.Compilers
	warmups   map[string][]capacity.Window // by row, call and processes
	roots     *x509.CertPool
	cleanups  []func()
}

// startCluster discards the turn's current cluster, if any, and starts an empty one.
func (r *run) startCluster(s spec) {
	r.discardCluster()
	r.newCluster(s)
	r.startNodes()
}

// newCluster sets up a cluster without starting it, so that a failed start can be cleaned up.
func (r *run) newCluster(s spec) {
	c := &cluster{nodes: nodes{r.side.program, filepath.Join(r.workDir, r.side.name)}, side: r.side, spec: s, compilers: jit.Compilers{}}
	r.must(c.remove()) // A runner that was killed leaves its nodes behind.
	r.must(os.MkdirAll(c.dir, 0o755))
	// The kafka-cluster script overrides these defaults of Kafka, so all sides get the same values.
	// The flush setting is Kafka's default, without which odradek would sync single replicas.
	// Files are deleted soon, so that one round does not pay for an earlier one.
	c.spec.settings = slices.Concat([]string{
		"offsets.topic.num.partitions=8", "transaction.state.log.num.partitions=8", "group.initial.rebalance.delay.ms=0",
		fmt.Sprint("min.insync.replicas=", min(c.voters(), 2)), "log.segment.delete.delay.ms=1000",
		"log.flush.scheduler.interval.ms=9223372036854775807",
	}, s.settings)
	if s.tiered && r.side.isKafka() {
		c.nodes.program = r.peerFile("tiered-cluster")
	} else if s.tiered {
		store, err := filepath.Abs(c.storeDir())
		r.must(err)
		c.spec.settings = append(c.spec.settings, "remote.log.storage.url=file://"+store, "remote.log.deleted.topic.retention.ms=10000")
	}
	if s.tls {
		r.must(c.configureTLS())
	}
	r.cluster = c
}

func (c *cluster) voters() int { return cmp.Or(c.spec.voters, min(c.spec.nodes, 3)) }

func (c *cluster) storeDir() string { return filepath.Join(c.dir, "tier") }

// address returns where a node listens. For Kafka, the last digit is the ID, and the ID 0 gives the
// script's pattern for all nodes. odradek can have up to 19 nodes, or 5 with further listeners.
func (c *cluster) address(id, listener int) string {
	if !c.side.isKafka() {
		return fmt.Sprint("127.0.0.1:", c.side.port+[]int{0, 20, 10, 15}[listener]+id)
	}
	if id == 0 {
		return fmt.Sprintf("127.0.0.1:%d{node}", c.side.port/10+listener)
	}
	return fmt.Sprint("127.0.0.1:", c.side.port+10*listener+id)
}

// addresses returns the addresses of the running nodes.
func (c *cluster) addresses(listener int) (all []string) {
	for _, id := range slices.Sorted(maps.Keys(c.pids)) {
		all = append(all, c.address(id, listener))
	}
	return append(all, c.side.bootstrap...)
}

// listeners returns the settings of a node's listeners.
func (c *cluster) listeners(id int) []string {
	list := "listeners=PLAINTEXT://" + c.address(id, plainListener) + ",CONTROLLER://" + c.address(id, controllerListener)
	extra := c.address(id, extraListener)
	const protocols = "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,TLS:SASL_SSL,NODES:PLAINTEXT"
	switch {
	case c.spec.tls:
		return []string{list + ",TLS://" + extra, protocols, "inter.broker.listener.name=PLAINTEXT"}
	case c.spec.zones:
		return []string{list + ",NODES://" + extra, "advertised." + list + ",NODES://" + c.address(id, relayListener), protocols, "inter.broker.listener.name=NODES"}
	case c.side.isKafka():
		return nil // The script's own are the same.
	case id > c.voters():
		return []string{"listeners=PLAINTEXT://" + c.address(id, plainListener), "process.roles=broker"}
	}
	return []string{list}
}

// startNodes starts all nodes on their existing data, if any, and waits until they are ready.
func (r *run) startNodes() {
	c := r.cluster
	if c.spec.zones {
		r.startRelays()
	}
	switch {
	case c.side.bootstrap != nil:
	case c.side.isKafka():
		id := map[bool]int{true: 1}[c.spec.nodes == 1]
		args := []string{"start", strconv.Itoa(c.spec.nodes), c.dir, strconv.Itoa(c.side.port + 1)}
		r.must(c.script(r.ctx, c.kafkaEnv(), slices.Concat(args, c.spec.settings, c.listeners(id))...))
	default:
		r.parallel(c.spec.nodes, c.spec.nodes, func(_, i int) { r.launch(i + 1) })
	}
	r.connect()
	if c.spec.tls {
		r.createUser()
	}
}

func (c *cluster) kafkaEnv() []string {
	if c.spec.kafkaHeap == "" {
		return nil
	}
	return []string{"PEER_BROKER_HEAP=" + c.spec.kafkaHeap}
}

// launch starts a node, and waits until it serves. With odradek, it may be a new one.
func (r *run) launch(id int) {
	if !r.hasScript() {
		var voters []string
		for voter := 1; voter <= r.voters(); voter++ {
			voters = append(voters, fmt.Sprint(voter, "@", r.address(voter, controllerListener)))
		}
		own := []string{"controller.quorum.voters=" + strings.Join(voters, ","), "controller.listener.names=CONTROLLER"}
		if r.spec.metrics {
			own = append(own, "metrics.listen="+r.address(id, metricsListener))
		}
		r.must(os.MkdirAll(r.file(id, ""), 0o755))
		r.must(os.WriteFile(r.file(id, "server.properties"), []byte(strings.Join(slices.Concat(own, r.listeners(id), r.spec.settings), "\n")+"\n"), 0o644))
	}
	r.must(r.start(r.ctx, id, r.kafkaEnv()...))
}

// connect finds the running nodes after some have started, and creates a new client for them.
func (r *run) connect() {
	if r.client != nil {
		r.client.Close()
	}
	r.pids, r.client = r.running(), nil
	r.client = r.newClient(rawVersions())
}

// requireNodes fails the turn if a node has exited unexpectedly.
func (r *run) requireNodes() {
	if r.cluster != nil && !maps.Equal(r.pids, r.running()) {
		r.failf("the nodes' processes are %v, want %v", r.running(), r.pids)
	}
}

// signal sends a signal that stops a node. It does not wait, so that a failover can be timed from here.
func (r *run) signal(id int, signal syscall.Signal) {
	if r.pids[id] == 0 {
		r.failf("node %d is not running", id)
	}
	r.must(syscall.Kill(r.pids[id], signal))
	delete(r.pids, id)
}

func (r *run) awaitExit(id int) {
	r.await(fmt.Sprint("the exit of node ", id), func() bool { return hasExited(r.recorded()[id]) })
}

// stop stops a node with a signal, and waits until it has exited.
func (r *run) stop(id int, signal syscall.Signal) {
	r.signal(id, signal)
	r.awaitExit(id)
}

// revive restarts a node that has stopped.
func (r *run) revive(id int) {
	r.awaitExit(id)
	r.launch(id)
	r.connect()
}

// discardCluster also works after the turn has failed.
func (r *run) discardCluster() {
	if r.cluster != nil {
		if err := r.discard(); err != nil {
			r.cancel(err)
		}
		r.cluster = nil
	}
}

func (c *cluster) discard() error {
	if c.client != nil {
		c.client.Close()
	}
	for _, cleanup := range c.cleanups {
		cleanup()
	}
	return c.remove()
}
