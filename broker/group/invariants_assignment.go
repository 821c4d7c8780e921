package group

import (
	"fmt"
	"maps"
	"math"
	"slices"

	"odradek/broker/group/assign"
	"odradek/broker/group/streams"
	"odradek/broker/metadata"
)

// This file checks the postconditions of the assignors. The checks read the stored target
// assignments and subscriptions, so they also detect errors in preparing an assignor's input and in
// encoding its output.

// checkSubscribed checks that each member's target contains only existing partitions of topics that
// the member subscribes to. It then calls checkTopic for each subscribed topic, with the IDs of its
// subscribers.
func checkSubscribed(img *metadata.Image, subscriptions map[string][]string, target map[string]assign.Partitions,
	checkTopic func(topic *metadata.Topic, subscribers []string) error) error {
	subscribers := map[string][]string{}
	for _, id := range sortedKeys(subscriptions) {
		names := sortedTopics(subscriptions[id])
		for _, name := range names {
			subscribers[name] = append(subscribers[name], id)
		}
		if !allElements(target[id], func(topicID metadata.UUID, index int32) bool {
			topic := img.TopicByID(topicID)
			return topic != nil && index >= 0 && int(index) < len(topic.Partitions) && slices.Contains(names, topic.Name)
		}) {
			return fmt.Errorf("member %s subscribes to %v, but its target is %v", id, names, target[id])
		}
	}
	for _, name := range sortedKeys(subscribers) {
		if topic := img.Topic(name); topic != nil {
			if err := checkTopic(topic, subscribers[name]); err != nil {
				return fmt.Errorf("topic %s with %d partitions %w in %v", name, len(topic.Partitions), err, target)
			}
		}
	}
	return nil
}

// spread returns how many of a topic's partitions are assigned, and the minimum and maximum number
// of them per subscriber.
func spread(topic *metadata.Topic, subscribers []string, target map[string]assign.Partitions) (assigned, fewest, most int) {
	distinct := map[int32]bool{}
	fewest = len(topic.Partitions)
	for _, id := range subscribers {
		list := target[id][topic.ID]
		fewest, most = min(fewest, len(list)), max(most, len(list))
		for _, index := range list {
			distinct[index] = true
		}
	}
	return len(distinct), fewest, most
}

// checkAssignment checks that a new target assignment is complete and balanced. That the targets
// are disjoint is checked by checkMembers.
func (c *consumerGroup) checkAssignment(assignor string, img *metadata.Image) error {
	subscriptions := map[string][]string{}
	for id, each := range c.members {
		subscriptions[id] = slices.Concat(each.topics, c.regexes[each.regex].topics)
	}
	return checkSubscribed(img, subscriptions, c.target, func(topic *metadata.Topic, subscribers []string) error {
		assigned, fewest, most := spread(topic, subscribers, c.target)
		// Uniform balances across topics: moving a partition to another subscriber must not improve
		// the balance.
		if assignor == AssignorUniform {
			fewest, most = c.target[subscribers[0]].Count(), 0
			for _, id := range subscribers {
				load := c.target[id].Count()
				if fewest = min(fewest, load); len(c.target[id][topic.ID]) > 0 {
					most = max(most, load)
				}
			}
		}
		if assigned != len(topic.Partitions) || most > fewest+1 {
			return fmt.Errorf("has %d assigned, with %s loads from %d to %d", assigned, assignor, fewest, most)
		}
		if assignor == AssignorRange {
			return c.checkRanges(topic.ID, subscribers)
		}
		return nil
	})
}

// checkRanges checks that a topic's subscribers have consecutive ranges, the larger ones first.
// Static members come first, in the order of their instance IDs.
func (c *consumerGroup) checkRanges(topic metadata.UUID, subscribers []string) error {
	byRank := map[string]string{}
	for _, id := range subscribers {
		if instance := c.members[id].instance; instance != nil && *instance != "" {
			byRank["0"+*instance] = id
		} else {
			byRank["1"+id] = id
		}
	}
	next, size := int32(0), math.MaxInt
	for _, rank := range sortedKeys(byRank) {
		list := c.target[byRank[rank]][topic]
		if len(list) > size || len(list) > 0 && (list[0] != next || list[len(list)-1] != next+int32(len(list))-1) {
			return fmt.Errorf("has the range %v for %s after %d partitions", list, byRank[rank], next)
		}
		next, size = next+int32(len(list)), len(list)
	}
	return nil
}

// checkSticky checks that no member both loses and gains elements, except by losing those that are
// no longer assigned at all. That holds if every member may be assigned every element.
func checkSticky[K comparable](before, after map[string]assign.Set[K]) error {
	isAssigned := func(key K, index int32) bool {
		return slices.ContainsFunc(sortedKeys(after), func(id string) bool { return after[id].Has(key, index) })
	}
	for _, id := range sortedKeys(after) {
		keeps := allElements(before[id], func(key K, index int32) bool { return after[id].Has(key, index) || !isAssigned(key, index) })
		if !keeps && !allElements(after[id], before[id].Has) {
			return fmt.Errorf("member %s changes needlessly from %v to %v", id, before[id], after[id])
		}
	}
	return nil
}

// activeTargets returns the active tasks in each member's target assignment.
func (s *streamsGroup) activeTargets() map[string]streams.Tasks {
	active := map[string]streams.Tasks{}
	for id, target := range s.target {
		active[id] = target.Active
	}
	return active
}

// checkAssignment checks that a new target assignment is complete and balanced, and gives every
// subscriber of a topic at least one of its partitions.
func (s *shareGroup) checkAssignment(img *metadata.Image) error {
	subscriptions := map[string][]string{}
	for id, each := range s.members {
		subscriptions[id] = each.topics
	}
	return checkSubscribed(img, subscriptions, s.target, func(topic *metadata.Topic, subscribers []string) error {
		assigned, fewest, most := spread(topic, subscribers, s.target)
		if assigned != len(topic.Partitions) || most > fewest+1 || fewest == 0 && assigned > 0 {
			return fmt.Errorf("has %d assigned, with loads from %d to %d", assigned, fewest, most)
		}
		return nil
	})
}

// checkAssignment checks a new target assignment. Each task must be active once, and have its
// standbys on different processes.
func (s *streamsGroup) checkAssignment(configured *streams.Configuration, standbys int) error {
	processes, active, copies := map[string]bool{}, counts[streamsTask]{}, map[streamsTask][]string{}
	var loads []int
	for id, each := range s.members {
		processes[each.process] = true
		loads = append(loads, s.target[id].Active.Count())
		eachTask(s.target[id].Active, func(t streamsTask) { active[t]++ })
		s.target[id].Each(func(tasks streams.Tasks) {
			eachTask(tasks, func(t streamsTask) { copies[t] = append(copies[t], each.process) })
		})
	}
	want := counts[streamsTask]{}
	for id, n := range configured.Tasks {
		for index := int32(0); index < n && configured.Ready; index++ {
			t, wantCopies := streamsTask{id, index}, 1
			if want[t] = 1; configured.Stateful[id] {
				wantCopies = min(1+standbys, len(processes))
			}
			if len(copies[t]) != wantCopies || len(sortedTopics(copies[t])) != wantCopies {
				return fmt.Errorf("task %v is on the processes %q, want %d different ones", t, copies[t], wantCopies)
			}
		}
	}
	if !maps.Equal(active, want) || len(copies) != len(want) || len(loads) > 0 && slices.Max(loads) > slices.Min(loads)+1 {
		return fmt.Errorf("the targets %v are not an even assignment of the tasks %v (ready: %t)", s.target, configured.Tasks, configured.Ready)
	}
	return nil
}
