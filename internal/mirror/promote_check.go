package mirror

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/pause"
	"odradek/internal/mirror/store"
)

const (
	// writesWait is the time between reading the mirrors' end offsets and their sources'. It reveals
	// producers that still write, even if the mirror keeps up with them.
	writesWait = time.Second
	// sourceDialTimeout limits the delay that each lost broker adds to a promotion.
	sourceDialTimeout = time.Second
)

// Uncompared stands for the offsets of a source that is running, if either cluster does not report its own.
const Uncompared = -1

// SourcesAhead returns how many offsets the running source of each mirror topic is ahead, or
// Uncompared. It omits the topics whose source does not respond, because nothing but evidence may
// hold up a failover. sources has the mirror.source of each topic. isSecured reports whether a broker
// that requires TLS or a login responds at an address. uncopied describes the group offsets, and the
// other topics that both their mirror and promoted select, which a running source has and the target lacks.
//
// A source is queried at the addresses in its mirror's report, with the given options. They must not
// include credentials, because the user has not chosen those addresses. If the source requires
// some, the next report of a running mirror provides its offsets.
func SourcesAhead(
	ctx context.Context, target *kgo.Client, promoted Selection, sources map[string]string,
	isSecured func(address string) bool, anonymous ...kgo.Opt,
) (ahead map[string]int64, uncopied []string) {
	c := promotionCheck{target, store.New(target, HealthTopic), promoted}
	read := func() []Report {
		ctx, cancel := context.WithTimeout(ctx, measureTimeout)
		defer cancel()
		reports, _ := readReports(ctx, c.health, sources)
		return slices.DeleteFunc(reports, func(r Report) bool { return r.Skipped })
	}
	reports := read()
	if len(reports) == 0 {
		return nil, nil
	}
	mirrors := listEnds(ctx, target, slices.Collect(maps.Keys(sources)))
	pause.For(ctx, writesWait)
	ends, running, uncopied := c.querySources(ctx, reports, isSecured, anonymous)
	awaited, fresh := map[string]time.Time{}, map[string]bool{}
	for _, r := range read() {
		if _, known := ends[r.Topic]; !known && r.hasSource(time.Now()) {
			awaited[r.Topic] = r.At
		}
	}
	for deadline := time.Now().Add(reportInterval + measureTimeout); len(awaited) > 0 && time.Now().Before(deadline) && pause.For(ctx, time.Second); {
		reports = read()
		for _, r := range reports {
			if before, ok := awaited[r.Topic]; ok && !r.At.Equal(before) {
				if delete(awaited, r.Topic); r.hasSource(time.Now()) {
					ends[r.Topic], fresh[r.Topic] = r.SourceEnd, true
				}
			}
		}
	}
	ahead = map[string]int64{}
	for _, topic := range running {
		ahead[topic] = Uncompared
	}
	for topic, end := range ends {
		ahead[topic] = Uncompared
		if ours, err := mirrors.of("target", topic); err == nil {
			ahead[topic] = max(end-ours.sum(), 0)
		}
	}
	uncopied = append(uncopied, c.reportedUncopied(reports, fresh)...)
	return ahead, slices.Compact(slices.Sorted(slices.Values(uncopied)))
}

// querySources returns the sum of the end offsets of each reported topic whose source reports them,
// the other topics whose source has a running broker, and what else the target lacks.
func (c promotionCheck) querySources(ctx context.Context, reports []Report, isSecured func(string) bool, options []kgo.Opt) (sums map[string]int64, running, uncopied []string) {
	byBrokers := map[string]map[string]string{}
	for _, r := range reports {
		if brokers := strings.Join(r.Brokers, ","); brokers != "" {
			if byBrokers[brokers] == nil {
				byBrokers[brokers] = map[string]string{}
			}
			byBrokers[brokers][r.Topic] = r.Source
		}
	}
	sums = map[string]int64{}
	for brokers, sources := range byBrokers {
		client, err := kgo.NewClient(append(slices.Clip(options), kgo.SeedBrokers(strings.Split(brokers, ",")...),
			kgo.DialTimeout(sourceDialTimeout), kgo.RequestRetries(reportedBrokersMax))...)
		if err != nil {
			continue
		}
		// The probes run alongside the query, so that their timeouts do not add to its own.
		var probes sync.WaitGroup
		var secured atomic.Bool
		for address := range strings.SplitSeq(brokers, ",") {
			probes.Go(func() { secured.CompareAndSwap(false, isSecured(address)) })
		}
		listed := listEnds(ctx, client, slices.Collect(maps.Keys(sources)))
		probes.Wait()
		for topic, source := range sources {
			// Another cluster may have taken over the address.
			if ends, err := listed.of("source", topic); err == nil && source == SourceOf(listed.metadata.Cluster, listed.metadata.Topics[topic].ID) {
				sums[topic] = ends.sum()
			} else if secured.Load() || strings.HasPrefix(source, listed.metadata.Cluster+"/") {
				running = append(running, topic)
			}
		}
		compared := slices.DeleteFunc(slices.Clone(reports), func(r Report) bool {
			_, known := sums[r.Topic]
			return !known || sources[r.Topic] == ""
		})
		uncopied = append(uncopied, c.uncopied(ctx, client, listed, compared)...)
		client.Close()
	}
	return sums, running, uncopied
}
