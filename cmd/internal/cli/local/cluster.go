package local

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/pause"
	"odradek/cmd/internal/cli/cmdutil"
	"odradek/cmd/internal/cli/remote"
	"odradek/internal/admin/setup"
)

// A local cluster uses consecutive ports for its nodes' client listeners. Every other kind of
// listener uses the same ports plus an offset. The offsets are ten apart, so clusterNodesMax keeps
// the ranges from overlapping.
const (
	clusterNodesMax      = 9
	controllerPortOffset = 10
	nodePortOffset       = 20 // inter-broker listeners of secured clusters
	webPortOffset        = 30
	readyTimeout         = 60 * time.Second
	readyPollInterval    = 50 * time.Millisecond
	stopTimeout          = 30 * time.Second
)

// clusterOptions are the flags of `odradek cluster up`.
type clusterOptions struct {
	dir            string
	nodes, port    int
	settings       []string
	faults, secure bool
	web            bool
}

func upCommand() *cobra.Command {
	var o clusterOptions
	command := &cobra.Command{
		Use:   "up",
		Short: "Start a local cluster, or its stopped nodes, and wait until all nodes serve; existing data is kept",
		Example: "  odradek cluster up --nodes 3 --dir /tmp/c --port 19092\n" +
			"  odradek cluster up --secure --dir /tmp/secured\n" +
			"  odradek cluster down --dir /tmp/c",
		Args: cobra.MatchAll(cmdutil.NoStraySecret, cobra.NoArgs),
	}
	flags := command.Flags()
	flags.IntVar(&o.nodes, "nodes", 3, "number of nodes, 1 to 9")
	flags.StringVar(&o.dir, "dir", "", "directory for the nodes' data and logs")
	flags.IntVar(&o.port, "port", 19092, "port of the first node; the others use the next ports, and controllers the same ports plus 10")
	flags.StringArrayVar(&o.settings, "set", nil, "set a configuration key on every node, KEY=VALUE; may be repeated")
	flags.BoolVar(&o.faults, "slow-disks", false, "allow odradek cluster node disk to slow the nodes' disks")
	flags.BoolVar(&o.secure, "secure", false, "enable TLS and password authentication, as odradek secure does; nodes reach each other on the same ports plus 20")
	flags.BoolVar(&o.web, "web", false, "serve the console and a schema registry on the same ports plus 30")
	if err := command.MarkFlagRequired("dir"); err != nil {
		panic(err)
	}
	command.RunE = func(command *cobra.Command, _ []string) error {
		if o.nodes < 1 || o.nodes > clusterNodesMax {
			return fmt.Errorf("--nodes must be between 1 and %d, got %d", clusterNodesMax, o.nodes)
		}
		offset := controllerPortOffset
		if o.secure {
			offset = nodePortOffset
		}
		if o.web {
			offset = webPortOffset
		}
		if portMax := 1<<16 - offset - o.nodes; o.port < 1 || o.port > portMax {
			return fmt.Errorf("--port must be between 1 and %d, got %d", portMax, o.port)
		}
		return o.up(command)
	}
	return command
}

func (o *clusterOptions) up(command *cobra.Command) error {
	old, err := readClusterFile(o.dir)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	wanted := layout(o.nodes, o.port)
	running, err := runningNodes(o.dir, old, wanted)
	if err != nil {
		return err
	}
	// state lists all nodes. started lists only the nodes that this command starts, so that it can
	// stop them again after an error.
	var state, started clusterFile
	if o.secure || old.Client != "" {
		if len(old.Nodes) > 0 && old.Client == "" {
			return fmt.Errorf("--secure: the cluster in %s was created without security, which cannot be added later; use another directory", o.dir)
		}
		if state.Client, err = secureLayout(o.dir, wanted, o.port); err != nil {
			return err
		}
	}
	for i, node := range wanted {
		if o.web {
			scheme := "http"
			if state.Client != "" {
				scheme = "https"
			}
			node.Web = fmt.Sprintf("%s://127.0.0.1:%d", scheme, o.port+webPortOffset+i)
		}
		node.Arguments = o.serveArguments(node)
		if o.faults {
			node.Faults = filepath.Join(o.dir, fmt.Sprintf("node-%d.faults", node.ID))
			node.Arguments = append(node.Arguments, "--faults-on-stdin")
		}
		if pid := running[node.Address]; pid != 0 {
			node.PID = pid
		} else {
			if node.PID, err = spawn(o.dir, node); err != nil {
				return errors.Join(err, stopCluster(started))
			}
			started.Nodes = append(started.Nodes, node)
		}
		state.Nodes = append(state.Nodes, node)
	}
	if err := writeClusterFile(o.dir, state); err != nil {
		return errors.Join(err, stopCluster(started))
	}
	if err := awaitCluster(command.Context(), state, o.dir); err != nil {
		return errors.Join(err, stopCluster(started))
	}
	printCluster(command.OutOrStdout(), state)
	return nil
}

// printCluster prints how to connect to the cluster. Scripts read the last line.
func printCluster(out io.Writer, state clusterFile) {
	bootstrap := make([]string, 0, len(state.Nodes))
	for _, node := range state.Nodes {
		fmt.Fprintf(out, "node=%d address=%s pid=%d", node.ID, node.Address, node.PID)
		if node.Web != "" {
			fmt.Fprintf(out, " web=%s", node.Web)
		}
		fmt.Fprintln(out)
		bootstrap = append(bootstrap, node.Address)
	}
	if state.Client != "" {
		kcat := strings.TrimSuffix(state.Client, "properties") + "conf"
		fmt.Fprintf(out, "Connect as the administrator, or make that the default for odradek commands in this shell:\n"+
			"  odradek topic --list --command-config %s\n  kcat -L -F %s\n  export %s=%s\n", state.Client, kcat, remote.ConfigVariable, state.Client)
	}
	fmt.Fprintf(out, "ready bootstrap=%s\n", strings.Join(bootstrap, ","))
}

// secureLayout writes the certificates and configurations of a secured cluster whose client ports
// start at first, and sets each node's Config. It returns the path of the administrator's client
// configuration.
func secureLayout(dir string, nodes []clusterNode, first int) (client string, err error) {
	cluster, err := setup.Open(filepath.Join(dir, "secure"))
	if err != nil {
		return "", err
	}
	for i := range nodes {
		port := first + i
		made := cluster.SetNode(nodes[i].ID, []string{"127.0.0.1", "localhost"}, setup.Ports{Clients: port, Nodes: port + nodePortOffset, Controllers: port + controllerPortOffset})
		nodes[i].Config = cluster.NodeFile(made)
	}
	_, err = cluster.Write()
	return cluster.ClientFile(setup.Administrator, "properties"), err
}

// layout returns the IDs and addresses of nodes on consecutive ports.
func layout(nodes, port int) []clusterNode {
	all := make([]clusterNode, nodes)
	for i := range all {
		all[i] = clusterNode{ID: i + 1, Address: fmt.Sprintf("127.0.0.1:%d", port+i)}
	}
	return all
}

// runningNodes returns the PIDs, by address, of the nodes that are still running from an earlier
// `cluster up`. It fails if a running node is not in wanted, because that node would be dropped
// from cluster.json, and `cluster down` would never stop it.
func runningNodes(dir string, old clusterFile, wanted []clusterNode) (map[string]int, error) {
	running := map[string]int{}
	for _, node := range old.Nodes {
		if !isRunning(node) {
			continue
		}
		if !slices.ContainsFunc(wanted, func(w clusterNode) bool { return w.ID == node.ID && w.Address == node.Address }) {
			return nil, fmt.Errorf("another cluster of %d nodes runs from this directory (node %d at %s); stop it first: odradek cluster down --dir %s",
				len(old.Nodes), node.ID, node.Address, dir)
		}
		running[node.Address] = node.PID
	}
	return running, nil
}

func (o *clusterOptions) serveArguments(node clusterNode) []string {
	arguments := []string{"serve", "--data", filepath.Join(o.dir, strconv.Itoa(node.ID))}
	if node.Config != "" {
		arguments = append(arguments, "--config", node.Config)
	} else {
		var voters []string
		for _, each := range layout(o.nodes, o.port+controllerPortOffset) {
			voters = append(voters, fmt.Sprintf("%d@%s", each.ID, each.Address))
		}
		arguments = append(arguments, "--node-id", strconv.Itoa(node.ID), "--listen", node.Address, "--controllers", strings.Join(voters, ","))
	}
	arguments = append(arguments, "--set", "default.replication.factor="+strconv.Itoa(o.nodes), "--set", "min.insync.replicas="+strconv.Itoa((o.nodes+1)/2))
	if node.Web != "" {
		arguments = append(arguments, "--metrics", strings.TrimPrefix(node.Web, "http://"), "--console", "--schema-registry")
	}
	for _, each := range o.settings {
		arguments = append(arguments, "--set", each)
	}
	return arguments
}

// spawn starts a node by running this executable in a new session, so that the node outlives the
// command and its terminal.
func spawn(dir string, node clusterNode) (pid int, err error) {
	logFile := logName(dir, node.ID)
	program, err := os.Executable()
	if err != nil {
		return 0, err
	}
	if err := os.MkdirAll(filepath.Dir(logFile), 0o750); err != nil {
		return 0, err
	}
	log, err := openPrivate(logFile, os.O_APPEND)
	if err != nil {
		return 0, err
	}
	defer log.Close()
	process := exec.Command(program, node.Arguments...)
	process.Stdout, process.Stderr = log, log
	if node.Faults != "" {
		pipe, err := openPipe(node.Faults)
		if err != nil {
			return 0, err
		}
		defer pipe.Close()
		process.Stdin = pipe
	}
	detach(process)
	if err := process.Start(); err != nil {
		return 0, err
	}
	pid = process.Process.Pid
	// Reap the child, so that an early exit does not leave a zombie that looks like a running
	// process.
	go process.Wait()
	return pid, nil
}

// awaitCluster waits until every node responds and lists all nodes in its metadata.
func awaitCluster(ctx context.Context, state clusterFile, dir string) error {
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	for _, node := range state.Nodes {
		r, err := remote.Open(state.Client, []string{node.Address}, io.Discard)
		if err != nil {
			return err
		}
		// The client caches metadata for five seconds by default, but every poll must reach the
		// node.
		client, err := kgo.NewClient(append(r.Options(), kgo.MetadataMinAge(readyPollInterval/2))...)
		if err != nil {
			return err
		}
		err = awaitNode(ctx, node, kadm.NewClient(client), state, dir)
		client.Close()
		if err != nil {
			return err
		}
	}
	return nil
}

// awaitNode polls a node until its metadata lists all nodes. It fails as soon as any node's process
// exits.
func awaitNode(ctx context.Context, node clusterNode, admin *kadm.Client, state clusterFile, dir string) error {
	for {
		for _, each := range state.Nodes {
			if !isRunning(each) {
				return fmt.Errorf("node %d stopped while starting; its log, %s, ends with: %s", each.ID, logName(dir, each.ID), lastLine(logName(dir, each.ID)))
			}
		}
		attempt, cancel := context.WithTimeout(ctx, 2*time.Second)
		brokers, err := admin.ListBrokers(attempt)
		cancel()
		if err == nil && len(brokers) == len(state.Nodes) {
			return nil
		}
		if !pause.For(ctx, readyPollInterval) {
			return fmt.Errorf("node %d has found %d of %d nodes after %v: %w; see its log, %s", node.ID, len(brokers), len(state.Nodes), readyTimeout,
				errors.Join(err, ctx.Err()), logName(dir, node.ID))
		}
	}
}

func downCommand() *cobra.Command {
	var dir string
	command := &cobra.Command{
		Use:     "down",
		Short:   "Stop the nodes that cluster up started, and keep their data",
		Example: "  odradek cluster down --dir /tmp/c",
		Args:    cobra.NoArgs,
	}
	command.Flags().StringVar(&dir, "dir", "", "the directory given to cluster up")
	if err := command.MarkFlagRequired("dir"); err != nil {
		panic(err)
	}
	command.RunE = func(command *cobra.Command, _ []string) error {
		state, err := readClusterFile(dir)
		if err != nil {
			return fmt.Errorf("%w (was this directory given to `odradek cluster up`?)", err)
		}
		return stopCluster(state)
	}
	return command
}

// stopCluster asks every node to shut down gracefully, and kills a node that is still running after
// stopTimeout.
func stopCluster(state clusterFile) error {
	for _, node := range state.Nodes {
		if isRunning(node) {
			if err := cmdutil.Terminate(node.PID); err != nil {
				return fmt.Errorf("node %d: %w", node.ID, err)
			}
		}
	}
	deadline := time.Now().Add(stopTimeout)
	for _, node := range state.Nodes {
		for isRunning(node) {
			if time.Now().After(deadline) {
				if process, err := os.FindProcess(node.PID); err == nil {
					_ = process.Kill()
				}
				return fmt.Errorf("node %d, pid %d, did not stop within %v and was killed", node.ID, node.PID, stopTimeout)
			}
			time.Sleep(20 * time.Millisecond)
		}
	}
	return nil
}
