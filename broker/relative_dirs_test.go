package broker

import (
	"context"
	"log/slog"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/config"
	"odradek/broker/env"
	"odradek/broker/env/memenv"
	"odradek/broker/env/osenv"
)

func TestRelativeLogDirIsKnownByItsAbsolutePath(t *testing.T) {
	root := t.TempDir()
	t.Chdir(root)
	absolute := filepath.ToSlash(filepath.Join(root, "data"))
	static, _, err := config.Load([]config.Property{
		{Key: "log.dirs", Value: "data"}, {Key: "log.dir.reserve.bytes", Value: "0"}, {Key: "listeners", Value: "PLAINTEXT://node1:9092"},
	})
	if err != nil {
		t.Fatal(err)
	}
	network := memenv.NewNet()
	b, err := Start(Options{Env: env.Env{Net: network, Disk: osenv.New().Disk}, Static: static, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	c := &testCluster{t: t, network: network, brokers: map[int]*Broker{1: b}}
	c.waitReady()
	ctx, cancel := context.WithTimeout(t.Context(), testMax)
	defer cancel()
	client := c.client()

	described, err := kmsg.NewPtrDescribeLogDirsRequest().RequestWith(ctx, client.Broker(1))
	if err != nil || described.Dirs[0].Dir != absolute {
		t.Errorf("DescribeLogDirs = %+v, %v; want %s", described, err, absolute)
	}
	for _, dir := range []string{absolute, "data"} {
		if err := b.replicas.MoveReplica("missing", 0, dir); err != kerr.UnknownTopicOrPartition {
			t.Errorf("moving a missing topic to %s: got %v, want UNKNOWN_TOPIC_OR_PARTITION", dir, err)
		}
	}
}
