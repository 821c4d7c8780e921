package report

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"odradek/chaos/apps/traffic"
	"odradek/reports"
)

// topicUse collects the users of a topic.
type topicUse struct {
	partitions                   int
	producers, consumers, groups map[string]bool
}

func topics(log *traffic.Log) (all []reports.AppTopic) {
	uses := map[string]*topicUse{}
	use := func(p traffic.Partition) *topicUse {
		u := uses[p.Topic]
		if u == nil {
			u = &topicUse{producers: map[string]bool{}, consumers: map[string]bool{}, groups: map[string]bool{}}
			uses[p.Topic] = u
		}
		u.partitions = max(u.partitions, int(p.Index)+1)
		return u
	}
	for _, l := range log.Leaders {
		use(l.Partition)
	}
	for _, p := range log.Produces {
		use(p.Partition).producers[p.Client] = true
	}
	for _, f := range log.Fetches {
		if !f.Follower {
			use(f.Partition).consumers[f.Client] = true
		}
	}
	for _, c := range log.Commits {
		use(c.Partition).groups[c.Group] = true
	}
	for _, a := range log.Assignments {
		for _, p := range a.Partitions {
			use(p).groups[a.Group] = true
		}
	}
	records, read := map[string]int{}, map[string]int{}
	for p, contents := range log.Final {
		use(p)
		records[p.Topic] += len(contents.Records)
		read[p.Topic]++
	}
	for _, name := range slices.Sorted(maps.Keys(uses)) {
		u := uses[name]
		if read[name] < u.partitions {
			records[name] = -1
		}
		all = append(all, reports.AppTopic{
			Name: name, Partitions: u.partitions, Records: records[name],
			Producers: sortedNames(u.producers), Consumers: sortedNames(u.consumers), Groups: sortedNames(u.groups),
		})
	}
	return all
}

type groupPartition struct {
	group     string
	partition traffic.Partition
}

// consumed returns the owners and committed offsets of each group's partitions.
func consumed(log *traffic.Log) (all []reports.Consumed) {
	rows := map[groupPartition]*reports.Consumed{}
	row := func(group string, p traffic.Partition) *reports.Consumed {
		key := groupPartition{group, p}
		if rows[key] == nil {
			rows[key] = &reports.Consumed{Group: group, Partition: p.String()}
		}
		return rows[key]
	}
	owned := map[[2]string][]traffic.Partition{} // by group and client
	for _, a := range log.Assignments {
		before := owned[[2]string{a.Group, a.Client}]
		for _, p := range before {
			if !slices.Contains(a.Partitions, p) {
				owners := row(a.Group, p).Owners
				owners[slices.IndexFunc(owners, func(s reports.Span) bool { return s.Name == a.Client && s.To == reports.Never })].To = at(a.At)
			}
		}
		for _, p := range a.Partitions {
			if r := row(a.Group, p); !slices.Contains(before, p) {
				r.Owners = append(r.Owners, reports.Span{Name: a.Client, From: at(a.At), To: reports.Never})
			}
		}
		owned[[2]string{a.Group, a.Client}] = a.Partitions
	}
	commits := slices.Clone(log.Commits)
	slices.SortStableFunc(commits, func(a, b traffic.Commit) int { return cmp.Compare(a.Answered, b.Answered) })
	for _, c := range commits {
		r := row(c.Group, c.Partition)
		if n := len(r.Committed); c.Answered != 0 && c.Error == 0 && !c.Aborted && (n == 0 || r.Committed[n-1].Offset != c.Offset) {
			r.Committed = append(r.Committed, reports.OffsetPoint{At: at(c.Answered), Offset: c.Offset})
		}
	}
	ends := logEnds(log)
	for _, key := range slices.SortedFunc(maps.Keys(rows), func(a, b groupPartition) int {
		return cmp.Or(cmp.Compare(a.group, b.group), a.partition.Compare(b.partition))
	}) {
		rows[key].LogEnd = ends[key.partition]
		all = append(all, *rows[key])
	}
	return all
}

// logEnds returns the highest offset that responses have shown for each partition, over time.
func logEnds(log *traffic.Log) map[traffic.Partition][]reports.OffsetPoint {
	type sighting struct {
		at        time.Duration
		partition traffic.Partition
		end       int64
	}
	var seen []sighting
	for _, p := range log.Produces {
		if p.BaseOffset >= 0 {
			seen = append(seen, sighting{p.Answered, p.Partition, p.BaseOffset + int64(len(p.Records))})
		}
	}
	for _, f := range log.Fetches {
		end := f.HighWatermark
		if n := len(f.Records); n > 0 {
			end = max(end, f.Records[n-1].Offset+1)
		}
		seen = append(seen, sighting{f.Answered, f.Partition, end})
	}
	slices.SortStableFunc(seen, func(a, b sighting) int { return cmp.Compare(a.at, b.at) })
	ends := map[traffic.Partition][]reports.OffsetPoint{}
	for _, s := range seen {
		if points := ends[s.partition]; len(points) == 0 || s.end > points[len(points)-1].Offset {
			ends[s.partition] = append(points, reports.OffsetPoint{At: at(s.at), Offset: s.end})
		}
	}
	return ends
}
