package tier

import (
	"testing"
	"time"

	"odradek/broker/config"
	"odradek/broker/tier/format"
)

func TestLagIsTheAgeOfTheOldestDueRecord(t *testing.T) {
	withFixture(t, func(c *config.Tiering, _ *Policy) {
		c.CopyBytesPerSecondMax, c.CopyLagMax = 100, taskInterval
	}, func(t *testing.T, f *fixture) {
		f.fill(30)
		pass(5)
		before := f.node.Stats().LagBytes
		f.fill(100)
		pass(3)
		if got := f.node.Stats().LagBytes; got < 4*before {
			t.Errorf("the lag is %d bytes during an upload, want it to include the new records: at least %d", got, 4*before)
		}
		pass(57)
		if got := f.node.Stats().Lag; f.state().End == 0 || got < 62*taskInterval || got > 65*taskInterval {
			t.Errorf("the lag is %v with the tier's end at %d, want about a minute after the first commit", got, f.state().End)
		}
	})
}

func TestTimelineIsBoundedAndNeverLate(t *testing.T) {
	var line timeline
	at := func(offset int64) time.Time { return time.Unix(offset, 0) }
	const end = 4 * milestonesMax
	for offset := range int64(end) {
		line.advance(0, offset+1, at(offset))
	}
	for offset := range int64(end) {
		if early := at(offset).Sub(line.passed(offset, at(end))); len(line) > milestonesMax || early < 0 || early > 16*time.Second {
			t.Fatalf("with %d milestones, offset %d is %v early, want at most %d and 0 to 16s", len(line), offset, early, milestonesMax)
		}
	}
}

func TestStalledDeletionIsReportedAndDelaysNoUpload(t *testing.T) {
	withFixture(t, func(c *config.Tiering, _ *Policy) { c.CopyLagMax = taskInterval }, func(t *testing.T, f *fixture) {
		f.fill(30)
		f.flush()
		f.inject(faults{stalled: f.keys(format.LogSuffix)[0]})
		f.leader.AdvanceStart(20)
		for range 15 {
			f.fill(1)
			pass(5)
			f.expectEnd("while a deletion is stalled", f.log.EndOffset())
		}
		if len(f.node.Problems()) != 1 {
			t.Errorf("got the problems %v, want the deletion's timeout", f.node.Problems())
		}
		f.inject(faults{})
		pass(35)
		if stored, used := f.objects(); stored != used || len(f.node.Problems()) > 0 {
			t.Errorf("got %d objects and the problems %v, want %d objects only", stored, f.node.Problems(), used)
		}
	})
}

func TestDeletionNeedsNoUploadSlot(t *testing.T) {
	withFixture(t, func(c *config.Tiering, _ *Policy) { c.Uploaders = 1 }, func(t *testing.T, f *fixture) {
		f.fill(30)
		f.flush()
		f.node.uploaders <- struct{}{} // another partition's upload
		f.leader.AdvanceStart(30)
		pass(1)
		if left := f.keys(format.LogSuffix); len(left) > 0 {
			t.Errorf("the store has the deleted segments %v, want none", left)
		}
	})
}
