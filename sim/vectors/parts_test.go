package vectors

import (
	"archive/zip"
	"bytes"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	_ "odradek/broker/base/invariant/strict"
	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
	"odradek/chaos"
)

var update = flag.Bool("update", false, "regenerate recordings.zip")

// recordingFiles returns the names and contents of the archive's files: the scripts in their order,
// and then the sequences.
func recordingFiles(t *testing.T) (names []string, contents [][]byte) {
	files := os.DirFS(directory)
	add := func(name string, recording any) {
		content, err := json.Marshal(recording)
		testutil.Must(t, err)
		names, contents = append(names, name), append(contents, content)
	}
	for _, s := range scripts {
		steps, err := fs.ReadFile(files, s.name+".json")
		testutil.Must(t, err)
		add(s.name, map[string]json.RawMessage{"Steps": steps})
	}
	sequences, err := readKept(files)
	testutil.Must(t, err)
	lines, err := readGenerated(files)
	testutil.Must(t, err)
	for _, line := range lines {
		if _, differs := knownDifferences[line.Name]; !differs {
			sequences[line.Name] = line.kept
		}
	}
	for _, name := range slices.Sorted(maps.Keys(sequences)) {
		add(name, sequences[name])
	}
	return names, contents
}

func TestArchiveIsCurrent(t *testing.T) {
	names, contents := recordingFiles(t)
	if *update {
		var out bytes.Buffer
		w := zip.NewWriter(&out)
		for i, name := range names {
			f, err := w.Create(name)
			testutil.Must(t, err)
			_, err = f.Write(contents[i])
			testutil.Must(t, err)
		}
		testutil.Must(t, w.Close())
		testutil.Must(t, os.WriteFile("recordings.zip", out.Bytes(), 0o644))
		return
	}
	const advice = "run go test ./sim/vectors -run TestArchiveIsCurrent -update"
	r, err := zip.NewReader(strings.NewReader(archive), int64(len(archive)))
	testutil.Must(t, err)
	if len(r.File) != len(names) {
		t.Fatalf("the archive has %d recordings, want %d: %s", len(r.File), len(names), advice)
	}
	for i, f := range r.File {
		file, err := f.Open()
		testutil.Must(t, err)
		content, err := io.ReadAll(file)
		testutil.Must(t, err)
		if f.Name != names[i] || !bytes.Equal(content, contents[i]) {
			t.Errorf("file %s of the archive differs from the recording %s: %s", f.Name, names[i], advice)
		}
	}
}

// playPart plays a part against a broker in memory with a simulated clock. settings override those
// of the part.
func playPart(t *testing.T, number int, settings map[string]string) (err error) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(time.UnixMilli(recordTime).AddDate(1, 0, 0))) // the clock starts in 2000
		part, partErr := NewPart(number, chaos.ConformanceParts)
		testutil.Must(t, partErr)
		maps.Copy(part.Settings, settings)
		options := []brokertest.Option{brokertest.Nodes(1), brokertest.InMemory()}
		for key, value := range part.Settings {
			options = append(options, brokertest.Set(key, value))
		}
		cluster := brokertest.Start(t, options...)
		dial := func(ctx context.Context) (net.Conn, error) { return cluster.Dial(ctx, "tcp", cluster.Bootstrap()[0]) }
		node := cluster.Node(1)
		err = part.Run(t.Context(), dial, func() error {
			node.Kill()
			testutil.Must(t, node.Start())
			return node.AwaitReady(t.Context())
		})
	})
	return err
}

// Package sim tests the other parts. They use zstd, whose pooled decoders cannot outlive a bubble.
func TestBoundaryScriptsPass(t *testing.T) {
	for number := chaos.ConformanceParts - len(boundaryScripts) + 1; number <= chaos.ConformanceParts; number++ {
		t.Run(fmt.Sprint(number), func(t *testing.T) { testutil.Must(t, playPart(t, number, nil)) })
	}
}

func TestBoundaryScriptsDetectOtherLimits(t *testing.T) {
	const consumerPart = chaos.ConformanceParts - 4
	for key, c := range map[string]struct{ value, want string }{
		"group.consumer.max.size":           {"5", "join a full consumer group"},
		"group.consumer.session.timeout.ms": {"1900", "just after a consumer session expires"},
	} {
		if err := playPart(t, consumerPart, map[string]string{key: c.value}); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("with %s=%s, got the error %v, want one about %q", key, c.value, err, c.want)
		}
	}
}
