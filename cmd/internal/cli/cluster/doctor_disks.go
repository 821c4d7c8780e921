package cluster

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"odradek/broker/base/pause"
	"odradek/internal/admin/doctor"
)

// growthSampleInterval is the time between two samples of the sizes of topics.
const growthSampleInterval = time.Second

// diskUsage adds the size and the growth of each topic to the nodes that have a nearly full disk.
func (e *examination) diskUsage(ctx context.Context) error {
	nodes := slices.DeleteFunc(slices.Clone(e.snapshot.Nodes), func(n doctor.Node) bool { return !slices.ContainsFunc(n.Dirs, doctor.Dir.IsNearlyFull) })
	if len(nodes) == 0 {
		return nil
	}
	before, err := e.topicSizes(ctx, nodes)
	if err != nil {
		return err
	}
	if !pause.For(ctx, growthSampleInterval) {
		return ctx.Err()
	}
	after, err := e.topicSizes(ctx, nodes)
	for dir, sizes := range after {
		dir.Topics = nil // Discard the results of an earlier attempt.
		for _, topic := range slices.Sorted(maps.Keys(sizes)) {
			dir.Topics = append(dir.Topics, doctor.TopicSize{Name: topic, Bytes: sizes[topic], Growth: sizes[topic] - before[dir][topic]})
		}
	}
	return err
}

// topicSizes returns the bytes of each topic in each directory of the nodes.
func (e *examination) topicSizes(ctx context.Context, nodes []doctor.Node) (map[*doctor.Dir]map[string]int64, error) {
	all := map[*doctor.Dir]map[string]int64{}
	for _, n := range nodes {
		described, err := e.admin.DescribeBrokerLogDirs(ctx, n.ID, nil)
		if err != nil {
			return nil, err
		}
		for i, dir := range n.Dirs {
			sizes := map[string]int64{}
			described[dir.Path].Topics.Each(func(p kadm.DescribedLogDirPartition) { sizes[p.Topic] += p.Size })
			all[&n.Dirs[i]] = sizes
		}
	}
	return all, nil
}
