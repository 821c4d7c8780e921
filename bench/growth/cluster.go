//go:build linux

package main

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/bench/internal/jit"
)

// cluster holds the broker processes of one side (odradek or Kafka), and a client for them. Node
// IDs start at 1.
type cluster struct {
	nodes     int
	settings  []string
	kafkaHeap string
	pids      map[int]int           // of the running nodes
	exited    map[int]chan struct{} // closed when the process of an odradek node has exited
	compilers jit.Compilers
	client    *kgo.Client
	warm      bool // the processes have had a full warm-up since they started
}

// authorizer enables ACLs. Nodes and clients are anonymous, and therefore all super users.
var authorizer = []string{"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS"}

// startCluster discards the experiment's current cluster, if any, and starts an empty one. Each
// setting has the form key=value.
func (r *run) startCluster(nodes int, settings ...string) {
	r.discardCluster()
	r.cluster = &cluster{
		nodes: nodes, kafkaHeap: "1g",
		pids: map[int]int{}, exited: map[int]chan struct{}{}, compilers: jit.Compilers{},
	}
	if nodes > 1 {
		r.kafkaHeap = "2g"
	}
	// The kafka-cluster script overrides these Kafka defaults, so apply the same values to both
	// sides.
	r.settings = append(settings, "offsets.topic.num.partitions=8", "transaction.state.log.num.partitions=8",
		"group.initial.rebalance.delay.ms=0", fmt.Sprint("min.insync.replicas=", min(nodes, 2)))
	r.must(os.MkdirAll(r.dir, 0o755))
	r.startNodes()
}

// startNodes starts all nodes on their existing data, and waits until they are ready.
func (r *run) startNodes() {
	if r.isKafka() {
		r.kafkaCluster(append([]string{"start", strconv.Itoa(r.nodes), r.dir, strconv.Itoa(r.port)}, r.settings...)...)
	} else {
		for id := 1; id <= r.nodes; id++ {
			r.launchOdradek(id)
		}
		for id := 1; id <= r.nodes; id++ {
			r.awaitOdradek(id)
		}
	}
	r.connect()
}

// connect creates a new client after nodes have started, because the old client is connected to the
// previous processes.
func (r *run) connect() {
	if r.client != nil {
		r.client.Close()
	}
	r.warm, r.client = false, nil
	r.client = r.newClient(rawVersions())
}

// stopNodes shuts down all nodes cleanly.
func (r *run) stopNodes() {
	if r.isKafka() {
		r.kafkaCluster("stop", r.dir)
		return
	}
	for id, pid := range r.pids {
		r.must(syscall.Kill(pid, syscall.SIGTERM))
		select {
		case <-r.exited[id]:
		case <-r.ctx.Done():
			r.must(nil)
		}
		delete(r.pids, id)
	}
}

// kill sends SIGKILL to a node. It does not wait, so that a failover can be timed from here.
func (r *run) kill(id int) {
	_ = syscall.Kill(r.pids[id], syscall.SIGKILL) // It fails only if the node has already exited.
	delete(r.pids, id)
}

// revive restarts a node that was killed.
func (r *run) revive(id int) {
	if r.isKafka() {
		r.kafkaCluster("revive", r.dir, strconv.Itoa(id))
	} else {
		<-r.exited[id]
		r.launchOdradek(id)
		r.awaitOdradek(id)
	}
	r.connect()
}

// discardCluster kills all nodes and deletes their data. It also works after the experiment has
// failed.
func (r *run) discardCluster() {
	if r.cluster == nil {
		return
	}
	if r.client != nil {
		r.client.Close()
	}
	if r.isKafka() {
		r.readKafkaPIDs() // An interrupted start may have left nodes.
	}
	for id, pid := range r.pids {
		r.kill(id)
		// Wait until the node's ports are free, which is when only the zombie of its main thread
		// remains.
		for range 600 {
			if threads, _ := os.ReadDir(fmt.Sprintf("/proc/%d/task", pid)); len(threads) <= 1 {
				break
			}
			time.Sleep(50 * time.Millisecond)
		}
	}
	if err := os.RemoveAll(r.dir); err != nil {
		r.cancel(err)
	}
	r.cluster = nil
}

func (r *run) address(id int) string { return fmt.Sprint("127.0.0.1:", r.port+id-1) }

// dataDir returns a node's data directory. Both sides use the layout of the kafka-cluster script.
func (r *run) dataDir(id int) string { return filepath.Join(r.dir, strconv.Itoa(id), "data") }

func (r *run) logFile(id int) string { return filepath.Join(r.dir, fmt.Sprint(id, ".log")) }

func (r *run) launchOdradek(id int) {
	controller := func(id int) string { return r.address(id + 20) }
	var voters []string
	for voter := 1; voter <= min(r.nodes, 3); voter++ {
		voters = append(voters, fmt.Sprintf("%d@%s", voter, controller(voter)))
	}
	args := []string{
		"serve", "--node-id", strconv.Itoa(id), "--data", r.dataDir(id), "--controllers", strings.Join(voters, ","),
		"--set", fmt.Sprintf("listeners=PLAINTEXT://%s,CONTROLLER://%s", r.address(id), controller(id)),
		"--set", "controller.listener.names=CONTROLLER",
	}
	for _, setting := range r.settings {
		args = append(args, "--set", setting)
	}
	log, err := os.Create(r.logFile(id))
	r.must(err)
	defer log.Close()
	cmd := exec.Command(r.program, args...)
	cmd.Stdout, cmd.Stderr = log, log
	if err := cmd.Start(); err != nil {
		r.must(err)
	}
	exited := make(chan struct{})
	r.pids[id], r.exited[id] = cmd.Process.Pid, exited
	go func() {
		_ = cmd.Wait() // Nodes are usually killed.
		close(exited)
	}()
}

func (r *run) awaitOdradek(id int) {
	for {
		exited := false
		select {
		case <-r.exited[id]:
			exited = true
		case <-time.After(20 * time.Millisecond):
		}
		log, err := os.ReadFile(r.logFile(id))
		r.must(err)
		if exited {
			delete(r.pids, id)
			r.must(fmt.Errorf("node %d exited: %s", id, lastLine(log)))
		}
		if bytes.Contains(log, []byte("msg=serving")) {
			return
		}
	}
}

// kafkaCluster runs the kafka-cluster script and updates the PIDs.
func (r *run) kafkaCluster(args ...string) {
	cmd := exec.CommandContext(r.ctx, filepath.Join(r.peer, "kafka-cluster"), args...)
	cmd.Env = append(os.Environ(), "PEER_READY_S=600", "PEER_BROKER_HEAP="+r.kafkaHeap)
	if output, err := cmd.CombinedOutput(); err != nil {
		r.must(fmt.Errorf("kafka-cluster %s: %w: %s", args[0], err, lastLine(output)))
	}
	r.readKafkaPIDs()
}

// readKafkaPIDs records the nodes that kafka-cluster reports as running.
func (r *run) readKafkaPIDs() {
	output, _ := exec.Command(filepath.Join(r.peer, "kafka-cluster"), "status", r.dir).Output()
	clear(r.pids)
	for line := range strings.Lines(string(output)) {
		var id, pid int
		if _, err := fmt.Sscanf(line, "node %d pid %d", &id, &pid); err == nil {
			r.pids[id] = pid
		}
	}
}

func lastLine(text []byte) []byte {
	text = bytes.TrimSpace(text)
	return text[bytes.LastIndexByte(text, '\n')+1:]
}
