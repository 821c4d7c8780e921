package admin

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"odradek/cmd/internal/cli/clitest"
)

func TestInvalidReassignmentFilesAreRejected(t *testing.T) {
	name := filepath.Join(t.TempDir(), "moves.json")
	for content, want := range map[string]string{
		`{"version": 1, "partitions": [` + "\n" + `{"topic": "t", "replicas": [1]}]}`:                                                                 "line 2: partitions[0]: topic, partition and replicas are required",
		`{"version": 1, "partitions": [{"topic": "t", "partition": 0, "replicas": null}]}`:                                                            "partitions[0]: topic, partition and replicas are required",
		`{"version": 1, "partitions": [{"topic": "t", "partition": "0", "replicas": [1]}]}`:                                                           "partitions[0].partition: expected a 32-bit integer",
		`{"version": 1, "partitions": [{"topic": "t", "partition": 0, "replicas": [1]},` + "\n" + `{"topic": "t", "partition": 0, "replicas": [2]}]}`: "line 2: partitions[1]: t-0 is listed twice",
	} {
		if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := readMoves(name); err == nil || !strings.Contains(err.Error(), name) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got error %v, want the file name and %q", content, err, want)
		}
	}
}

func TestPlacementSpreadsOverBrokersAndRacks(t *testing.T) {
	racks := []brokerRack{{1, "a"}, {2, "b"}, {3, "c"}, {4, "a"}}
	for name, c := range map[string]struct {
		brokers  []brokerRack
		replicas int
		want     [][]int32
	}{
		"in turn":       {[]brokerRack{{1, ""}, {2, ""}, {3, ""}}, 2, [][]int32{{1, 2}, {2, 3}, {3, 1}, {1, 3}}},
		"over racks":    {racks, 3, [][]int32{{1, 2, 3}, {2, 3, 4}, {3, 4, 2}, {4, 2, 3}}},
		"too few":       {racks, 4, [][]int32{{1, 2, 3, 4}}},
		"a sole broker": {racks[:1], 1, [][]int32{{1}, {1}}},
	} {
		place := placement{brokers: c.brokers}
		for i, want := range c.want {
			if got := place.next(c.replicas); !slices.Equal(got, want) {
				t.Errorf("%s: partition %d is on %v, want %v", name, i, got, want)
			}
		}
	}
}

func TestReassignmentFileInAnyEncoding(t *testing.T) {
	clitest.CheckEncodings(t, "{\"version\": 1,\n\"partitions\": [{\"topic\": \"t\", \"partition\": 0, \"replicas\": [2, 3]}]}\n", readMoves)
}
