// Package driver runs the external command through which `odradek chaos` and `odradek bench` control
// the nodes of any Kafka-compatible cluster on this machine. docs/development.md specifies the command.
//
// A run of `odradek chaos` with a driver differs from one with odradek's own nodes:
//
//   - It first verifies each node's ID, advertised port and process, because faults would miss a
//     node that is not as expected. The nodes advertise the addresses of the run's relays, and use
//     them for the quorum's voters.
//   - A generated plan uses only the faults and group types that the driver supports, and only
//     settings that Kafka has. Its producers use acks=all, and its group members leave cleanly. A
//     plan file that needs more is rejected.
//   - A node that is still shutting down when its stop fault ends is killed. After the last
//     restart, the cluster gets twice as long as its first start took to heal, plus a broker
//     session timeout.
//   - As with --target, share groups need not make progress, and a fetch response may contain
//     records beyond the high watermark that it reports.
//   - If no fault reached a node, the verdict is unknown. A failed run prints the events that led
//     to its most serious violation, and writes the others to violations.txt in its directory.
package driver

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"
)

// DirVariable is the environment variable that passes [Driver.Dir] to the command.
const DirVariable = "ODRADEK_CLUSTER_DIR"

// The optional features that a driver can report.
const (
	Disk           = "disk"
	ConsumerGroups = "consumer-groups"
	ShareGroups    = "share-groups"
	StreamsGroups  = "streams-groups"
	UndoAndDrain   = "undo-and-drain" // the broker serves odradek's commands of these names
)

// outputWait limits the wait for the output of a command that has exited. A broker that it started
// may have inherited the pipes.
const outputWait = 5 * time.Second

// A Driver is a command that manages nodes by their IDs.
type Driver struct {
	Command string // may include arguments, separated by spaces
	Dir     string // the cluster's directory; empty if the command already knows its cluster
	// Launcher precedes the command, for example to run it in a namespace.
	Launcher []string

	features []string
}

func (d Driver) run(ctx context.Context, arguments ...string) (string, error) {
	words := strings.Fields(d.Command)
	if len(words) == 0 {
		return "", errors.New("the driver's command is empty")
	}
	words = append(words, arguments...)
	launched := slices.Concat(d.Launcher, words)
	command := exec.CommandContext(ctx, launched[0], launched[1:]...)
	if d.Dir != "" {
		command.Env = append(command.Environ(), DirVariable+"="+d.Dir)
	}
	var stderr bytes.Buffer
	command.Stderr, command.WaitDelay = &stderr, outputWait
	out, err := command.Output()
	if err != nil && !errors.Is(err, exec.ErrWaitDelay) {
		return "", fmt.Errorf("%s: %w: %s", strings.Join(words, " "), err, bytes.TrimSpace(stderr.Bytes()))
	}
	return string(out), nil
}

// Prepare lets a command install its broker, and returns a driver with the features that it reports.
func Prepare(ctx context.Context, command string) (*Driver, error) {
	d := &Driver{Command: command}
	out, err := d.run(ctx, "prepare")
	if err != nil {
		return nil, err
	}
	d.features = strings.Fields(out)
	known := []string{Disk, ConsumerGroups, ShareGroups, StreamsGroups, UndoAndDrain}
	for _, feature := range d.features {
		if !slices.Contains(known, feature) {
			return nil, fmt.Errorf("%s prepare: a feature must be one of %s, got %q", command, strings.Join(known, ", "), feature)
		}
	}
	return d, nil
}

// Has reports whether a prepared driver has a feature.
func (d Driver) Has(feature string) bool { return slices.Contains(d.features, feature) }

// PIDs returns the process IDs of the running nodes, by node ID.
func (d Driver) PIDs(ctx context.Context) (map[int]int, error) {
	out, err := d.run(ctx, "status")
	if err != nil {
		return nil, err
	}
	return parseStatus(out)
}

func parseStatus(out string) (map[int]int, error) {
	pids := map[int]int{}
	for line := range strings.Lines(out) {
		line = strings.TrimSpace(line)
		words := strings.Fields(line)
		if len(words) == 3 && words[0] == "node" && words[2] == "down" {
			continue
		}
		if len(words) < 4 || words[0] != "node" || words[2] != "pid" {
			return nil, fmt.Errorf("status: %q is not of the form \"node N pid P\"", line)
		}
		node, err := strconv.Atoi(words[1])
		if err != nil {
			return nil, fmt.Errorf("status: %q: %w", line, err)
		}
		if pids[node], err = strconv.Atoi(words[3]); err != nil || pids[node] <= 1 {
			return nil, fmt.Errorf("status: %q: invalid process ID", line)
		}
	}
	return pids, nil
}

// Start starts a stopped node, and returns when it is serving.
func (d Driver) Start(ctx context.Context, node int) error {
	_, err := d.run(ctx, "start", strconv.Itoa(node))
	return err
}

// SetDisk passes the state of a node's disk to the command, as JSON.
func (d Driver) SetDisk(ctx context.Context, node int, state any) error {
	text, err := json.Marshal(state)
	if err == nil {
		_, err = d.run(ctx, "disk", strconv.Itoa(node), string(text))
	}
	return err
}
