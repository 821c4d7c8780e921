package chaos

import (
	"fmt"
	"strconv"
	"strings"
)

// A Selector selects the nodes that a fault affects, by number or by role:
//
//	node/2             node 2
//	nodes/1,3          nodes 1 and 3
//	all                every node
//	leader/t0/1        the leader of partition 1 of topic t0 when the fault begins
//	controller         the active controller when the fault begins
//	first-leader/t0/1  the leader of that partition when the run's first fault began
//	first-controller   the active controller when the run's first fault began
//
// A role is resolved once, when the fault is applied. The fault then stays on that node. If no node
// had the role at the first fault, the last two forms refer to the earliest fault at which one had it.
type Selector string

// firstPrefix makes a role refer to the run's first fault.
const firstPrefix = "first-"

// selectorForms lists the valid forms for error messages.
const selectorForms = "node/N, nodes/N,N…, all, leader/TOPIC/PARTITION, controller, first-leader/TOPIC/PARTITION or first-controller"

// Node selects one node by number.
func Node(id int) Selector { return Selector(fmt.Sprintf("node/%d", id)) }

// Nodes selects several nodes by number.
func Nodes(ids ...int) Selector {
	words := make([]string, len(ids))
	for i, id := range ids {
		words[i] = strconv.Itoa(id)
	}
	return Selector("nodes/" + strings.Join(words, ","))
}

// LeaderOf selects the leader of a partition when the fault begins.
func LeaderOf(topic string, partition int) Selector {
	return Selector(fmt.Sprintf("leader/%s/%d", topic, partition))
}

// Everyone and ActiveController are the selectors without a number.
const (
	Everyone         Selector = "all"
	ActiveController Selector = "controller"
)

// A selection is a parsed selector. Exactly one of its forms is set.
type selection struct {
	all, controller bool
	nodes           []int  // by number
	topic           string // with partition: selects its leader
	partition       int
	first           bool // with a role: selects the node that had it at the first fault
}

// role reports whether the nodes are only known at run time.
func (c selection) role() bool { return c.controller || c.topic != "" }

// sameNode reports whether it selects one node, which is the same throughout a run.
func (c selection) sameNode() bool { return c.first || len(c.nodes) == 1 }

func (s Selector) parse() (selection, error) {
	text, first := strings.CutPrefix(string(s), firstPrefix)
	c, ok := parseSelection(text)
	if !ok || first && !c.role() {
		return selection{}, fmt.Errorf("target must be %s, got %q", selectorForms, string(s))
	}
	c.first = first
	return c, nil
}

// parseSelection parses a selector without firstPrefix.
func parseSelection(text string) (_ selection, ok bool) {
	switch form, rest, _ := strings.Cut(text, "/"); form {
	case "all", "controller":
		return selection{all: form == "all", controller: form == "controller"}, text == form
	case "node", "nodes":
		ids, err := parseNodes(rest)
		return selection{nodes: ids}, err == nil && (form == "nodes" || len(ids) == 1)
	case "leader":
		topic, number, _ := strings.Cut(rest, "/")
		partition, err := strconv.Atoi(number)
		return selection{topic: topic, partition: partition}, topic != "" && err == nil && partition >= 0
	}
	return selection{}, false
}

// parseNodes parses a list such as "1,3". It must be ascending, so that each set has one notation.
func parseNodes(list string) ([]int, error) {
	var ids []int
	for word := range strings.SplitSeq(list, ",") {
		id, err := strconv.Atoi(word)
		if err != nil || id < 1 || (len(ids) > 0 && ids[len(ids)-1] >= id) {
			return nil, fmt.Errorf("node numbers must be positive and ascending, got %q", list)
		}
		ids = append(ids, id)
	}
	return ids, nil
}

// check validates a selector for the given cluster.
func (c selection) check(s Selector, cluster *Cluster) error {
	for _, id := range c.nodes {
		if id > cluster.Nodes {
			return fmt.Errorf("target %q: the cluster has nodes 1 to %d", string(s), cluster.Nodes)
		}
	}
	if c.topic == "" {
		return nil
	}
	t := cluster.topic(c.topic)
	if t == nil {
		return fmt.Errorf("target %q: the plan has no topic %q", string(s), c.topic)
	}
	if c.partition >= t.Partitions {
		return fmt.Errorf("target %q: topic %s has partitions 0 to %d", string(s), c.topic, t.Partitions-1)
	}
	return nil
}

// A targetRule restricts the targets of a kind.
type targetRule struct {
	description string
	has         func(selection) bool
}

var (
	everyNode    = &targetRule{"all", func(c selection) bool { return c.all }}
	singleNode   = &targetRule{"a single node", func(c selection) bool { return !c.all && len(c.nodes) <= 1 }}
	numberedNode = &targetRule{"one node by number", func(c selection) bool { return len(c.nodes) == 1 }}
	sameNode     = &targetRule{"one node by number, first-leader or first-controller", selection.sameNode}
	laterNode    = &targetRule{"one node by number, after the voters", func(c selection) bool { return len(c.nodes) == 1 && c.nodes[0] > voters }}
	fixedNodes   = &targetRule{"all, or nodes by number", func(c selection) bool { return !c.role() }}
	numberedPair = &targetRule{"two nodes by number", func(c selection) bool { return len(c.nodes) == 2 }}
)
