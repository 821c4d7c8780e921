package tier

import (
	"testing"

	"odradek/broker/base/testutil"
	"odradek/broker/metadata"
	"odradek/broker/tier/format"
)

// restartWithUnstoredMark finds corruption while the store refuses writes, and restarts the node
// without a role.
func (f *fixture) restartWithUnstoredMark(topicDeleted bool) (key string) {
	f.fill(30)
	f.flush()
	f.evict()
	key = f.keys(format.LogSuffix)[1]
	f.edit(key, flipLast)
	f.inject(faults{put: true})
	_, _ = f.read(ReadRequest{Offset: 0, End: 30, MaxBytes: 1 << 20, AtLeastOne: true})
	_, _ = f.node.Inspect(f.node.ctx, partition, f.state(), 0, 30, nil)
	f.node.Close()
	cfg := f.node.cfg
	cfg.IsDeleted = func(metadata.UUID) bool { return topicDeleted }
	f.node = NewNode(cfg)
	return key
}

func (f *fixture) expectNoUnstoredMark(stored int) {
	f.t.Helper()
	files, err := f.node.cfg.Disk.List(f.node.cfg.Dir)
	testutil.Must(f.t, err)
	if marks, err := f.keys(format.MarkSuffix), f.node.UnstoredMarks(); len(marks) != stored || err != nil || len(files) > 0 {
		f.t.Fatalf("got the marks %v, the problem %v and the files %v, want only %d marks", marks, err, files, stored)
	}
}

func TestLeaderVerifiesAnUnstoredMarkAfterARestart(t *testing.T) {
	withFixture(t, nil, func(t *testing.T, f *fixture) {
		f.restartWithUnstoredMark(false)
		f.elect()
		f.expectLoss("after a restart")
	})
}

func TestUnstoredMarkIsReportedAndRetriedWithoutARole(t *testing.T) {
	withFixture(t, nil, func(t *testing.T, f *fixture) {
		f.restartWithUnstoredMark(false)
		if pass(2); f.node.UnstoredMarks() == nil {
			t.Error("the mark is not reported")
		}
		f.inject(faults{})
		pass(1)
		f.expectNoUnstoredMark(1)
	})
}

func TestUnstoredMarkEndsWithItsTopicOrObject(t *testing.T) {
	for _, topicDeleted := range []bool{true, false} {
		withFixture(t, nil, func(t *testing.T, f *fixture) {
			if key := f.restartWithUnstoredMark(topicDeleted); !topicDeleted {
				testutil.Must(t, f.Delete(t.Context(), key))
			}
			f.inject(faults{})
			pass(1)
			f.expectNoUnstoredMark(0)
		})
	}
}

func FuzzDecodeMarks(f *testing.F) {
	f.Add([]byte(`[{"Partition":{"ClusterID":"c","Index":1},"Object":"` + format.NewStem(7, 1) + `.log"}]`))
	f.Add([]byte(`[{"Object":"../x"}]`))
	f.Fuzz(func(t *testing.T, content []byte) {
		marks, _ := decodeMarks(content)
		for _, m := range marks {
			if _, ok := format.ParseName(m.Object); !ok {
				t.Errorf("got a mark for %q, want only names of objects", m.Object)
			}
		}
	})
}
