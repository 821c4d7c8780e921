package main

import (
	"bytes"
	"context"
	"fmt"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
	"odradek/broker/protocol/admintest"
	"odradek/cmd/internal/cli"
)

// lockedBuffer is safe for concurrent use, like the standard streams. A command reports a slow broker
// from a timer's goroutine.
type lockedBuffer struct {
	mu     sync.Mutex
	buffer bytes.Buffer
}

func (b *lockedBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.buffer.Write(p)
}

func (b *lockedBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.buffer.String()
}

// execute runs a command in this process, which is faster than starting a new one.
func execute(t *testing.T, input string, arguments ...string) result {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), commandTimeout)
	defer cancel()
	var stdout, stderr lockedBuffer
	command := root()
	command.SetIn(strings.NewReader(input))
	command.SetOut(&stdout)
	command.SetErr(&stderr)
	err := cli.Execute(ctx, command, arguments)
	code := cli.ReportError(&stderr, err)
	return result{stdout.String(), stderr.String(), code}
}

// createTopic creates a topic during the set-up of a cluster with several voters. Unlike `topic
// create`, it succeeds if the controller changes meanwhile. bootstrap is a comma-separated list.
func createTopic(t *testing.T, bootstrap string, topic kmsg.CreateTopicsRequestTopic) {
	t.Helper()
	administer(t, bootstrap, func(ctx context.Context, client *kgo.Client) error { return admintest.CreateTopic(ctx, client, topic) })
}

// deleteTopic is the counterpart of createTopic.
func deleteTopic(t *testing.T, bootstrap, name string) {
	t.Helper()
	administer(t, bootstrap, func(ctx context.Context, client *kgo.Client) error { return admintest.DeleteTopic(ctx, client, name) })
}

func administer(t *testing.T, bootstrap string, change func(context.Context, *kgo.Client) error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), commandTimeout)
	defer cancel()
	client, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(bootstrap, ",")...))
	testutil.Must(t, err)
	defer client.Close()
	testutil.Must(t, change(ctx, client))
}

// step is a command line with its expected output: on standard output, or on standard error if it
// fails.
type step struct {
	line string
	// want lists substrings of the output, separated by " … ". One that starts with "!" must be
	// absent.
	want  string
	fails bool
	input string
}

// readOnlyCommand matches commands that only read. They are retried until their output matches,
// because the responding node may not have the latest change yet.
var readOnlyCommand = regexp.MustCompile(`--(describe|list|generate)|^offsets|^changes|^transactions (list|describe|find)`)

const staleReadTimeout = 30 * time.Second

// runSteps runs commands one after the other against a cluster.
func runSteps(t *testing.T, c *brokertest.Cluster, steps []step) {
	t.Helper()
	for _, s := range steps {
		s.run(t, c)
	}
}

// run runs the command, with retries if it is read-only, and returns the matching result.
func (s step) run(t *testing.T, c *brokertest.Cluster) result {
	t.Helper()
	arguments := append(shellWord.FindAllString(s.line, -1), "--bootstrap-server", c.Bootstrap()[0])
	for i := range arguments {
		arguments[i] = strings.Trim(arguments[i], "'")
	}
	for deadline := time.Now().Add(staleReadTimeout); ; {
		r := execute(t, s.input, arguments...)
		problem := s.mismatch(r)
		if problem == "" {
			return r
		}
		if !readOnlyCommand.MatchString(s.line) || time.Now().After(deadline) {
			t.Fatalf("%s: %s", s.line, problem)
		}
	}
}

// mismatch describes how a result differs from the expected one, or returns "" if it matches.
func (s step) mismatch(r result) string {
	output, code := r.stdout, 0
	if s.fails {
		output, code = r.stderr, 2
	}
	if r.code != code {
		return fmt.Sprintf("exit code %d: %s%s", r.code, r.stdout, r.stderr)
	}
	for part := range strings.SplitSeq(s.want, " … ") {
		if absent, not := strings.CutPrefix(part, "!"); strings.Contains(output, absent) == not {
			return fmt.Sprintf("want %q in\n%s", part, output)
		}
	}
	return ""
}
