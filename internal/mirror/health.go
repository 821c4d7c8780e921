package mirror

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/internal/mirror/store"
	"odradek/internal/mirror/transact"
)

// HealthTopic is the target's topic in which mirrors keep the latest Report on each topic. It lets
// an operator judge a standby without access to the source or to the mirror's process.
const HealthTopic = transact.StatePrefix + "health.reports"

const (
	// reportInterval is the time between two measurements of a running mirror.
	reportInterval = 10 * time.Second
	// reportLifetime is the age of its last report at which a mirror no longer counts as running.
	reportLifetime = time.Minute
	// healthSegmentBytes is the smallest segment size, because doctor reads the whole topic.
	healthSegmentBytes = 1 << 20
)

// Report is a mirror's measurement of one topic.
type Report struct {
	// Topic is empty in the report of a mirror that can't start, which has only At and Problem.
	Topic   string    `json:"topic,omitempty"`
	Source  string    `json:"source,omitempty"`  // the topic's mirror.source
	Brokers []string  `json:"brokers,omitempty"` // some addresses of the source
	At      time.Time `json:"at"`
	// Complete is the latest time for which the topic is known to have all records that its source
	// had then. During the first copy, it is the time of the first measurement.
	Complete time.Time `json:"complete,omitzero"`
	// SourceEnd is the sum of the source's end offsets at SourceSeen, when it last responded.
	SourceEnd  int64     `json:"source_end"`
	SourceSeen time.Time `json:"source_seen,omitzero"`
	// Problem is the reason why records are not being copied, if one is known.
	Problem string `json:"problem,omitempty"`
	// Once is set if the mirror was a single run, so that no further report is expected.
	Once bool `json:"once,omitempty"`
	// MirrorID is the ID of the target's topic, by which it is recognized after a promotion.
	MirrorID string `json:"mirror_id,omitempty"`
	// Selection is the key of the mirror's selection in HealthTopic.
	Selection string `json:"selection,omitempty"`
	// OffsetsBehind is set if the mirror has read group offsets in the topic that the target lacks.
	OffsetsBehind bool `json:"offsets_behind,omitempty"`
	// Skipped is set for a selected topic that has no mirror. The report has only Topic, At, Complete
	// and Problem, and expires unless it is repeated.
	Skipped bool `json:"skipped,omitempty"`
}

// Lag returns how far the topic was behind its source at the time of the report, at most.
func (r Report) Lag() time.Duration { return max(r.At.Sub(r.Complete), 0) }

// IsRunning reports whether the report's mirror is still measuring.
func (r Report) IsRunning(now time.Time) bool { return !r.Once && now.Sub(r.At) < reportLifetime }

// hasSource reports whether the report's mirror is running and reaches its source.
func (r Report) hasSource(now time.Time) bool { return r.IsRunning(now) && r.SourceSeen.Equal(r.At) }

// isCurrent reports whether the report still applies, given the mirror.source of each topic.
func (r Report) isCurrent(sources map[string]string) bool {
	if r.Topic == "" || r.Skipped {
		return r.IsRunning(time.Now())
	}
	return r.Source == sources[r.Topic]
}

// ReadReports returns the reports on a cluster's mirror topics, sorted by topic, and those of
// mirrors that currently can't start or that skip a topic. sources has the mirror.source of each
// topic of interest.
func ReadReports(ctx context.Context, client *kgo.Client, sources map[string]string) ([]Report, error) {
	return readReports(ctx, store.New(client, HealthTopic), sources)
}

func readReports(ctx context.Context, stored *store.Store, sources map[string]string) (reports []Report, err error) {
	if err := stored.Refresh(ctx); err != nil {
		return nil, err
	}
	for _, key := range stored.Keys("") {
		var r Report
		if stored.Get(key, &r) && r.isCurrent(sources) {
			reports = append(reports, r)
		}
	}
	return reports, nil
}

// ReportFailure records on the target why the named mirror can't start. The report expires unless
// it is repeated.
func ReportFailure(ctx context.Context, target []kgo.Opt, name string, cause error) error {
	health, err := openHealth(target)
	if err != nil {
		return err
	}
	defer health.Close()
	return health.Put(ctx, map[string]any{"failure/" + name: Report{At: time.Now(), Problem: name + ": " + cause.Error()}})
}

func openHealth(target []kgo.Opt) (*store.Store, error) {
	health, err := store.Open(target, HealthTopic)
	if err == nil {
		health.SegmentBytes = healthSegmentBytes
	}
	return health, err
}
