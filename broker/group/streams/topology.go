// Package streams implements the rules for Kafka Streams groups (KIP-1071) as pure functions.
// [Configure] determines which topics a topology needs and their partition counts, and [Assign]
// determines which member runs which task. A task processes one partition of a subtopology's input.
package streams

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"odradek/broker/group/assign"
)

// Topology is the processing graph that an application sends when it joins.
type Topology struct {
	Epoch         int32
	Subtopologies []Subtopology
}

// Subtopology is a part of a topology that is connected to the other parts only through topics.
type Subtopology struct {
	ID string
	// Sources are the external topics that the subtopology reads. SourcePatterns are regular
	// expressions for further sources, which are not supported yet.
	Sources, SourcePatterns []string
	// Changelogs store the subtopology's state. Repartitioned are the repartition topics that it
	// reads, and Sinks are those that it writes.
	Changelogs, Repartitioned []InternalTopic
	Sinks                     []string
	// Alike lists the copartition groups: topics that must have the same partition count.
	Alike []Alike
}

// InternalTopic is a topic that is created for an application.
type InternalTopic struct {
	Name              string
	Partitions        int32 // 0 to derive the count from the topology
	ReplicationFactor int16 // 0 for the cluster's default
	Configs           []Config
}

// Config is a topic configuration entry.
type Config struct{ Key, Value string }

// Alike is a copartition group. It identifies topics by their indexes in the subtopology's lists.
type Alike struct{ Sources, SourcePatterns, Repartitioned []int16 }

// Status is a status code of StreamsGroupHeartbeat, such as the reason why a topology cannot run.
type Status int8

// The status codes that members receive with their tasks.
const (
	StaleTopology                Status = 0
	MissingSourceTopics          Status = 1
	IncorrectlyPartitionedTopics Status = 2
	MissingInternalTopics        Status = 3
	ShutdownApplication          Status = 4
	AssignmentDelayed            Status = 5
)

// Configuration is the result of validating a topology against the existing topics.
type Configuration struct {
	// Ready reports whether the topology can run. If not, Status and Detail give the reason.
	Ready  bool
	Status Status
	Detail string
	// Missing lists the internal topics that must be created.
	Missing []InternalTopic
	// Partitions holds the required partition count of each internal topic.
	Partitions map[string]int32
	// Tasks holds the number of tasks of each subtopology, and Stateful marks the subtopologies
	// that have state.
	Tasks    map[string]int32
	Stateful map[string]bool
}

// Reads returns the topics that a subtopology reads, including repartition topics.
func (s *Subtopology) Reads() []string {
	reads := slices.Clone(s.Sources)
	for _, topic := range s.Repartitioned {
		reads = append(reads, topic.Name)
	}
	return reads
}

// Topics returns the sorted names of the source, repartition and changelog topics.
func (t *Topology) Topics() []string {
	var names []string
	for i := range t.Subtopologies {
		names = append(names, t.Subtopologies[i].Reads()...)
		for _, topic := range t.Subtopologies[i].Changelogs {
			names = append(names, topic.Name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// tasksMax limits the tasks of a topology. A subtopology takes a few bytes of a request, and has a
// task for each partition that it reads.
const tasksMax = 100_000

// spareTasks lets several subtopologies of a small topology read the same topic, as Kafka does.
const spareTasks = 1000

// inputsMax limits the pairs of a task and a topic that it reads, including repeated topics and
// subtopologies. A heartbeat response may list them all.
const inputsMax = 250_000

// Configure determines the partition count of each internal topic, and which internal topics are
// missing. size returns the partition count of a topic, or 0 if it does not exist.
func Configure(t *Topology, size func(topic string) int32) Configuration {
	c := configurer{t: t, size: size, internal: map[string]int32{}}
	if missing := c.missingSources(); len(missing) > 0 {
		return failed(MissingSourceTopics, "Source topics %s are missing.", strings.Join(missing, ", "))
	}
	if problem := c.repartition(); problem != "" {
		return failed(IncorrectlyPartitionedTopics, "%s", problem)
	}
	done := Configuration{Ready: true, Tasks: map[string]int32{}, Stateful: map[string]bool{}}
	for i := range t.Subtopologies {
		s := &t.Subtopologies[i]
		for _, topic := range s.Reads() {
			done.Tasks[s.ID] = max(done.Tasks[s.ID], c.partitions(topic))
		}
		done.Stateful[s.ID] = len(s.Changelogs) > 0
		sources := slices.Sorted(slices.Values(s.Sources))
		for _, topic := range s.Changelogs {
			// A source topic that also serves as the changelog is not an internal topic.
			if _, isSource := slices.BinarySearch(sources, topic.Name); !isSource {
				c.internal[topic.Name] = done.Tasks[s.ID]
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(c.internal)) {
		if has := size(name); has != 0 && has != c.internal[name] {
			return failed(IncorrectlyPartitionedTopics, "Existing topic %s has different number of partitions: %d instead of %d", name, has, c.internal[name])
		}
	}
	done.Partitions, done.Missing = c.internal, c.missingInternal()
	if len(done.Missing) > 0 {
		var names []string
		for _, topic := range done.Missing {
			names = append(names, topic.Name)
		}
		done.Ready, done.Status = false, MissingInternalTopics
		done.Detail = fmt.Sprintf("Internal topics are missing: %s", strings.Join(names, ", "))
		return done
	}
	tasks := int64(0)
	for _, n := range done.Tasks {
		tasks += int64(n)
	}
	if limit := c.tasksAllowed(); tasks > limit {
		return failed(IncorrectlyPartitionedTopics, "The topology has %d tasks, but at most %d are allowed.", tasks, limit)
	}
	inputs := int64(0)
	for _, s := range t.Subtopologies {
		inputs += int64(done.Tasks[s.ID]) * int64(len(s.Sources)+len(s.Repartitioned))
	}
	if inputs > inputsMax {
		return failed(IncorrectlyPartitionedTopics, "The topology's tasks have %d inputs, but at most %d are allowed.", inputs, inputsMax)
	}
	return done
}

// tasksAllowed keeps a group's state in proportion to its topics. In Kafka Streams only one
// subtopology can read a topic, so an application has at most one task per partition.
func (c *configurer) tasksAllowed() int64 {
	limit := int64(spareTasks)
	for _, topic := range c.t.Topics() {
		limit += int64(c.size(topic))
	}
	return min(limit, tasksMax)
}

func failed(status Status, format string, args ...any) Configuration {
	return Configuration{Status: status, Detail: fmt.Sprintf(format, args...)}
}

type configurer struct {
	t    *Topology
	size func(topic string) int32
	// internal holds the required partition count of each internal topic, or 0 while it is unknown.
	internal map[string]int32
}

// partitions returns the required partition count of an internal topic, or the actual count of any
// other.
func (c *configurer) partitions(topic string) int32 {
	if n, internal := c.internal[topic]; internal {
		return n
	}
	return c.size(topic)
}

func (c *configurer) missingSources() (missing []string) {
	own := map[string]bool{}
	for _, s := range c.t.Subtopologies {
		for _, topic := range s.Repartitioned {
			own[topic.Name] = true
		}
	}
	for _, s := range c.t.Subtopologies {
		for _, topic := range s.Sources {
			if !own[topic] && c.size(topic) == 0 {
				missing = append(missing, topic)
			}
		}
	}
	slices.Sort(missing)
	return slices.Compact(missing)
}

// repartition computes the partition counts of the repartition topics. It returns an error message,
// or "" on success.
func (c *configurer) repartition() string {
	for _, s := range c.t.Subtopologies {
		for _, topic := range s.Repartitioned {
			c.internal[topic.Name] = topic.Partitions
		}
	}
	c.deriveCounts()
	for name, n := range c.internal {
		if n == 0 {
			return "Failed to compute number of partitions for all repartition topics, make sure all user input topics are created and all Pattern subscriptions match at least one topic in the cluster"
		} else if n < 0 {
			return fmt.Sprintf("Number of partitions is not set for topic: %s", name)
		}
	}
	for i := range c.t.Subtopologies {
		for _, alike := range c.t.Subtopologies[i].Alike {
			if problem := c.copartition(&c.t.Subtopologies[i], alike); problem != "" {
				return problem
			}
		}
	}
	return ""
}

// copartition gives the topics of a copartition group the same partition count. In order of
// preference, it uses the count of the group's source topics, a count that the topology sets
// explicitly, or the largest derived count. It returns an error message, or "" on success.
func (c *configurer) copartition(s *Subtopology, alike Alike) string {
	sizes, own := map[string]int32{}, []InternalTopic{}
	for _, at := range alike.Sources {
		if int(at) < len(s.Sources) && at >= 0 {
			sizes[s.Sources[at]] = c.partitions(s.Sources[at])
		}
	}
	var wanted, fixed int32
	for _, topic := range slices.Sorted(maps.Keys(sizes)) {
		if wanted != 0 && sizes[topic] != wanted {
			return "Following topics do not have the same number of partitions: " + formatCounts(sizes)
		}
		wanted = sizes[topic]
	}
	for _, at := range alike.Repartitioned {
		if int(at) >= len(s.Repartitioned) || at < 0 {
			continue
		}
		topic := s.Repartitioned[at]
		own = append(own, topic)
		if topic.Partitions != 0 && fixed != 0 && topic.Partitions != fixed {
			for _, each := range own {
				sizes[each.Name] = c.internal[each.Name]
			}
			return "Following topics do not have the same number of partitions: " + formatCounts(sizes)
		}
		fixed = max(fixed, topic.Partitions)
	}
	switch {
	case wanted != 0 && fixed != 0 && wanted != fixed:
		for _, topic := range own {
			if topic.Partitions != 0 {
				return fmt.Sprintf("Number of partitions [%d] of repartition topic [%s] doesn't match number of partitions [%d] of the source topic.", topic.Partitions, topic.Name, wanted)
			}
		}
	case wanted == 0 && fixed != 0:
		wanted = fixed
	case wanted == 0:
		for _, topic := range own {
			wanted = max(wanted, c.internal[topic.Name])
		}
	}
	for _, topic := range own {
		c.internal[topic.Name] = wanted
	}
	return ""
}

func formatCounts(sizes map[string]int32) string {
	var list []string
	for _, topic := range slices.Sorted(maps.Keys(sizes)) {
		list = append(list, fmt.Sprintf("%s=%d", topic, sizes[topic]))
	}
	return "[{" + strings.Join(list, ", ") + "}]"
}

// missingInternal returns the internal topics that do not exist, sorted by name and with their
// partition counts.
func (c *configurer) missingInternal() (missing []InternalTopic) {
	for _, s := range c.t.Subtopologies {
		for _, topic := range slices.Concat(s.Repartitioned, s.Changelogs) {
			if n, internal := c.internal[topic.Name]; internal && c.size(topic.Name) == 0 {
				topic.Partitions = n
				missing = append(missing, topic)
			}
		}
	}
	slices.SortFunc(missing, func(a, b InternalTopic) int { return strings.Compare(a.Name, b.Name) })
	return slices.CompactFunc(missing, func(a, b InternalTopic) bool { return a.Name == b.Name })
}

// Tasks is a set of tasks by subtopology ID.
type Tasks = assign.Set[string]
