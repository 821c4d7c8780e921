package replica

import (
	"time"

	"odradek/broker/commitlog"
	"odradek/broker/metadata"
)

const (
	// commitsKeptMs is for how long undo can find a group's earlier offsets.
	commitsKeptMs = int64(time.Hour / time.Millisecond)
	// commitsSegmentBytes is the default of offsets.topic.segment.bytes.
	commitsSegmentBytes = 100 << 20
)

// commitsLagMs returns the compaction lag that spares the newest closed segment of the offsets topic
// while undo may need it. A fixed lag would let the time to load a coordinator grow with the rate of
// commits, instead of by one segment. An operator who has reduced the segments wants prompt
// compaction. c.mu is held.
func (c *compactor) commitsLagMs(segments []commitlog.SegmentInfo, now time.Time) int64 {
	if c.topic != metadata.GroupTopic || c.settings.Log.SegmentBytes < commitsSegmentBytes || c.settings.Log.SegmentMs < commitsKeptMs {
		return 0
	}
	if len(segments) < 2 {
		return 0
	}
	return min(now.UnixMilli()-segments[len(segments)-2].NewestMs+1, commitsKeptMs)
}
