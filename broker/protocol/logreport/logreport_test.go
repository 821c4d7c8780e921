package logreport

import (
	"reflect"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// logOf returns the report of a log with a record of each of the given epochs, from offset 0.
func logOf(highWatermark int64, epochs ...int32) Report {
	r := Report{HighWatermark: highWatermark, EndOffset: int64(len(epochs))}
	for offset := len(epochs) - 1; offset >= 0; offset-- {
		if offset == 0 || epochs[offset-1] != epochs[offset] {
			if r.Epochs = append(r.Epochs, Epoch{epochs[offset], int64(offset)}); int64(offset) < highWatermark {
				break
			}
		}
	}
	return r
}

func TestSupersedes(t *testing.T) {
	partial := func(r Report) Report { r.Partial = true; return r }
	repairable := func(r Report) Report { r.Repairable = true; return partial(r) }
	trimmed := func(r Report) Report { r.StartOffset = 1; return r }
	startsAt2 := func(epoch int32) Report {
		return Report{StartOffset: 2, HighWatermark: 2, EndOffset: 4, Epochs: []Epoch{{epoch, 2}}}
	}
	for _, c := range []struct {
		name     string
		log      Report
		other    Report
		want     bool
		reversed bool // whether other supersedes log
	}{
		{"equal", logOf(2, 1, 1), logOf(1, 1, 1), false, false},
		{"longer in the same epoch", logOf(0, 1, 1, 1), logOf(2, 1, 1), true, false},
		{"longer in a later epoch", logOf(0, 1, 1, 3), logOf(2, 1, 1), true, false},
		{"other is empty", logOf(0, 1), logOf(0), true, false},
		{"committed beyond the other's end", logOf(4, 1, 1, 2, 5), logOf(1, 1), true, false},
		{"committed in an epoch that the longer log lacks", logOf(2, 1, 2), logOf(1, 1, 1, 1), true, false},
		{"a raised epoch among the committed records of the other", logOf(2, 1, 2), logOf(3, 1, 1, 1), false, false},
		{"diverged in a later epoch, uncommitted", logOf(1, 1, 2, 2), logOf(1, 1, 1), false, false},
		{"committed before an unclean election", logOf(3, 1, 1, 1), logOf(1, 1, 2), false, false},
		{"longer, with records that the other deleted", logOf(2, 1, 1, 1), trimmed(logOf(2, 1, 1)), true, false},
		{"longer than a log whose records are all deleted", logOf(1, 1, 1), trimmed(Report{HighWatermark: 1, EndOffset: 1}), false, false},
		{"starts at the other's end", startsAt2(3), logOf(2, 1, 1), true, false},
		{"starts at the other's end, in an earlier epoch", startsAt2(0), logOf(2, 1, 1), false, false},
		{"starts at the other's end, because segments are missing", repairable(startsAt2(3)), logOf(2, 1, 1), false, true},
		{"complete up to the high watermark", logOf(1, 1, 1), partial(logOf(2, 1, 1, 1)), true, false},
		{"complete and equally long", logOf(2, 1, 1), partial(logOf(2, 1, 1)), true, false},
		{"complete but without a committed record", logOf(1, 1), partial(logOf(2, 1, 1)), false, true},
		{"complete but without an uncommitted record", logOf(1, 1), partial(logOf(1, 1, 1)), true, false},
		{"complete but shorter than a repairable log", logOf(1, 1), repairable(logOf(0, 1, 1)), false, true},
		{"complete and as long as a repairable log", logOf(1, 1, 1), repairable(logOf(0, 1, 1)), true, false},
		{"complete and diverged from a repairable log", logOf(1, 1, 2), repairable(logOf(1, 1, 1, 1)), true, false},
		{"partial against empty", partial(logOf(2, 1, 1)), logOf(0), true, false},
	} {
		if got, reversed := c.log.Supersedes(&c.other), c.other.Supersedes(&c.log); got != c.want || reversed != c.reversed {
			t.Errorf("%s: got %v, and %v in reverse; want %v and %v", c.name, got, reversed, c.want, c.reversed)
		}
	}
}

func FuzzAttached(f *testing.F) {
	reports := []Report{logOf(1, 1, 1, 4), {TopicID: [16]byte{1}, Partition: 2, LeaderEpoch: 3, PartitionEpoch: 4, LatestEpoch: -1, Current: true, Repairable: true, Substitute: true, Restarted: true}}
	req := kmsg.NewPtrBrokerHeartbeatRequest()
	Attach(req, reports)
	if got := Attached(req); !reflect.DeepEqual(got, reports) {
		f.Fatalf("got %+v, want %+v", got, reports)
	}
	req.UnknownTags.Each(func(_ uint32, content []byte) { f.Add(content) })
	f.Fuzz(func(t *testing.T, content []byte) {
		req, again := kmsg.NewPtrBrokerHeartbeatRequest(), kmsg.NewPtrBrokerHeartbeatRequest()
		req.UnknownTags.Set(tag, content)
		decoded := Attached(req)
		Attach(again, decoded)
		if got := Attached(again); !reflect.DeepEqual(got, decoded) {
			t.Errorf("got %+v after encoding %+v", got, decoded)
		}
	})
}
