package tiering

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
)

var (
	bootstrap = flag.String("bootstrap", "", "use the cluster of nodes 1 and 2 at this address instead of brokers in memory")
	restart   = flag.String("restart", "", "shell command that kills both nodes of that cluster and starts them again")
	isKafka   = flag.Bool("kafka", false, "that cluster is Kafka, so expect none of odradek's differences")
	rewrite   = flag.Bool("rewrite", false, "store Kafka's transcripts in testdata")
)

// cluster is a cluster under test.
type cluster struct {
	client  []kgo.Opt
	restart func() error
}

func TestClientsSeeTheSameAsWithKafka(t *testing.T) {
	if *rewrite && !*isKafka {
		t.Fatal("-rewrite needs -kafka, because testdata holds Kafka's results")
	}
	for _, s := range situations {
		t.Run(s.name, func(t *testing.T) {
			if *bootstrap == "" || !s.restarts {
				t.Parallel()
			}
			if *bootstrap == "" {
				synctest.Test(t, func(t *testing.T) { check(t, s, inMemory(t)) })
				return
			}
			check(t, s, cluster{[]kgo.Opt{kgo.SeedBrokers(*bootstrap)}, runRestartCommand})
		})
	}
}

func inMemory(t *testing.T) cluster {
	c := brokertest.Start(t, brokertest.InMemory(), brokertest.Nodes(2), brokertest.TieredStorage(),
		brokertest.Set("log.dirs", "first,second"), brokertest.Set("log.retention.check.interval.ms", "200"),
		brokertest.Set("transaction.state.log.num.partitions", "1"), brokertest.Set("transaction.state.log.min.isr", "1"),
		// Kafka has no deadline for the active segment. The records are an hour old, so by default a
		// new leader would upload them at once.
		brokertest.Set("remote.log.copy.lag.max.ms", "86400000"))
	return cluster{[]kgo.Opt{kgo.SeedBrokers(c.Bootstrap()...), kgo.Dialer(c.Dial)}, func() error {
		c.Node(1).Kill()
		c.Node(2).Kill()
		if err := c.Node(1).Start(); err != nil {
			return err
		}
		return c.Node(2).Start()
	}}
}

func runRestartCommand() error {
	if *restart == "" {
		return fmt.Errorf("this situation needs the flag -restart")
	}
	if output, err := exec.Command("bash", "-c", *restart).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", *restart, err, output)
	}
	return nil
}

// check plays a situation and compares its transcript with Kafka's.
func check(t *testing.T, s situation, c cluster) {
	p := newPlayer(t, c, s.name)
	defer p.close()
	s.play(p)
	path := filepath.Join("testdata", s.name+".txt")
	if *rewrite {
		testutil.Must(t, os.WriteFile(path, []byte(strings.Join(p.transcript, "\n")+"\n"), 0o644))
		return
	}
	recorded, err := os.ReadFile(path)
	testutil.Must(t, err)
	want := strings.Split(strings.TrimSuffix(string(recorded), "\n"), "\n")
	if !*isKafka {
		applyDifferences(t, s.name, want)
	}
	if len(p.transcript) != len(want) {
		t.Fatalf("%s has %d lines, but the transcript has %d:\n%s", path, len(want), len(p.transcript), strings.Join(p.transcript, "\n"))
	}
	for i, got := range p.transcript {
		if got != want[i] {
			t.Errorf("%s:%d:\n got %s\nwant %s", path, i+1, got, want[i])
		}
	}
}
