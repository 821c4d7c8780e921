package replica

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"odradek/broker/base/testutil"
	"odradek/broker/commitlog"
	"odradek/broker/protocol/problem"
)

// startWithout gives a single replica one segment for each of four records, and restarts it after a
// crash without the given files.
func (c *cluster) startWithout(files ...string) *commitlog.Log {
	c.settings.Log.SegmentBytes = 100
	c.create(topicID, 1)
	c.produceEach(1, "a", "b", "c", "d")
	n := c.nodes[1]
	n.crash(false)
	for _, file := range files {
		testutil.Must(c.t, n.disk.Remove("data/t-0/"+file))
	}
	n.start()
	time.Sleep(10 * time.Second)
	return c.partition(1).Log()
}

func segmentFile(base int) string { return fmt.Sprintf("%020d.log", base) }

func TestCrashedReplicaKeepsTheSegmentAfterAMissingOne(t *testing.T) {
	testCluster(t, 1, func(c *cluster) {
		if end := c.startWithout(segmentFile(2)).EndOffset(); end != 4 || !c.reportsProblem(1, problem.RecordsLost) {
			t.Errorf("the log ends at %d with the problems %v, want 4 and lost records", end, c.problemKinds())
		}
	})
}

func TestSegmentsAfterAnUnexplainedHoleAreSetAside(t *testing.T) {
	testCluster(t, 1, func(c *cluster) {
		log := c.startWithout(segmentFile(1), "recovery-point-checkpoint")
		problems := c.nodes[1].manager.Problems()
		if log.EndOffset() != 1 || len(problems) != 1 || problems[0].Kind != problem.RecordsSetAside || problems[0].StartOffset != 2 || problems[0].EndOffset != 4 {
			t.Fatalf("the log ends at %d with the problems %v, want 1 and offsets 2 and 3 set aside", log.EndOffset(), problems)
		}
		c.partition(1).dataDir.truncations.each(func(dir string, _ truncation) {
			files, err := c.nodes[1].disk.List(dir)
			if want := []string{segmentFile(2), segmentFile(3), truncationFile}; !slices.Equal(files, want) {
				t.Errorf("%s has %v (%v), want %v", dir, files, err, want)
			}
		})
	})
}

func TestOnlyReplicaStartsAfterItsMissingFirstSegment(t *testing.T) {
	testCluster(t, 1, func(c *cluster) {
		c.startWithout(segmentFile(0))
		if got, want := c.values(1), []string{"b-0", "c-0", "d-0"}; !slices.Equal(got, want) || !slices.Equal(c.problemKinds(), []problem.Kind{problem.LogShortened}) {
			t.Errorf("the log has %v and the problems %v, want %v and the loss", got, c.problemKinds(), want)
		}
	})
}
