package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/textfile"
	"odradek/cmd/internal/cli/cmdutil"
	"odradek/cmd/internal/cli/remote"
)

// readTopics reads the file of --topics-to-move-json-file.
func readTopics(name string) ([]string, error) {
	if name == "" {
		return nil, errors.New("--generate needs --topics-to-move-json-file FILE (see odradek reassign --help for its format)")
	}
	content, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	var file struct {
		Version int `json:"version"`
		Topics  []struct {
			Topic string `json:"topic"`
		} `json:"topics"`
	}
	if _, err := textfile.ParseJSON(content, &file, textfile.AnyField); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	if file.Version != 1 || len(file.Topics) == 0 {
		return nil, fmt.Errorf("%s: the file must have version 1 and at least one topic, got version %d with %d topics", name, file.Version, len(file.Topics))
	}
	var topics []string
	for _, each := range file.Topics {
		if each.Topic == "" || slices.Contains(topics, each.Topic) {
			return nil, fmt.Errorf("%s: topic name %q is empty or listed twice", name, each.Topic)
		}
		topics = append(topics, each.Topic)
	}
	return topics, nil
}

// propose prints the topics' current assignment, and a new one that spreads them over the brokers
// of --broker-list.
func (o reassignOptions) propose(ctx context.Context, client *kgo.Client, topics []string, out io.Writer) error {
	metadata, err := remote.Metadata(ctx, client, topics...)
	if err != nil {
		return err
	}
	brokers, err := o.destinations(metadata.Brokers)
	if err != nil {
		return err
	}
	current, proposed := reassignFile{Version: 1}, reassignFile{Version: 1}
	place := placement{brokers: brokers}
	for _, topic := range metadata.Topics {
		if err := remote.TopicError(cmdutil.Deref(topic.Topic), kerr.ErrorForCode(topic.ErrorCode)); err != nil {
			return err
		}
		slices.SortFunc(topic.Partitions, func(a, b kmsg.MetadataResponseTopicPartition) int { return cmp.Compare(a.Partition, b.Partition) })
		for _, p := range topic.Partitions {
			if len(p.Replicas) > len(brokers) {
				return fmt.Errorf("topic %s has %d replicas, and --broker-list has %d brokers", cmdutil.Deref(topic.Topic), len(p.Replicas), len(brokers))
			}
			current.Partitions = append(current.Partitions, reassignment{Topic: cmdutil.Deref(topic.Topic), Partition: &p.Partition, Replicas: p.Replicas})
			proposed.Partitions = append(proposed.Partitions, reassignment{Topic: cmdutil.Deref(topic.Topic), Partition: &p.Partition, Replicas: place.next(len(p.Replicas))})
		}
	}
	fmt.Fprintln(out, "Current partition replica assignment")
	if err := json.NewEncoder(out).Encode(current); err != nil {
		return err
	}
	fmt.Fprintln(out, "\nProposed partition reassignment configuration")
	return json.NewEncoder(out).Encode(proposed)
}

// brokerRack is a broker and its rack. A broker without a rack counts as a rack of its own.
type brokerRack struct {
	id   int32
	rack string
}

// destinations returns the brokers of --broker-list, interleaved by rack.
func (o reassignOptions) destinations(known []kmsg.MetadataResponseBroker) ([]brokerRack, error) {
	var brokers []brokerRack
	without := 0
	for _, id := range o.brokers {
		at := slices.IndexFunc(known, func(b kmsg.MetadataResponseBroker) bool { return b.NodeID == id })
		switch {
		case at < 0:
			return nil, fmt.Errorf("--broker-list: broker %d is not running", id)
		case slices.ContainsFunc(brokers, func(b brokerRack) bool { return b.id == id }):
			return nil, fmt.Errorf("--broker-list: broker %d is listed twice", id)
		}
		rack := cmdutil.Deref(known[at].Rack)
		if o.anyRack {
			rack = ""
		}
		if rack == "" {
			without++
		}
		brokers = append(brokers, brokerRack{id, rack})
	}
	if without > 0 && without < len(brokers) {
		return nil, errors.New("only some of the brokers have a rack (broker.rack): use --disable-rack-aware to ignore racks")
	}
	// Order by position within the rack: the first broker of every rack, then the second, and so
	// on.
	turn := map[brokerRack]int{}
	seen := map[string]int{}
	for _, b := range brokers {
		turn[b] = seen[b.rack]
		seen[b.rack]++
	}
	if without == 0 {
		slices.SortStableFunc(brokers, func(a, b brokerRack) int { return cmp.Or(cmp.Compare(turn[a], turn[b]), cmp.Compare(a.rack, b.rack)) })
	}
	return brokers, nil
}

// placement chooses the replicas of one partition after another. Leaders are assigned round-robin.
// Followers go to racks that the partition does not use yet, if possible. After each pass over all
// brokers, the followers shift by one position, so that the partitions led by one broker don't all
// have the same followers.
type placement struct {
	brokers  []brokerRack
	assigned int // number of partitions assigned so far
}

func (p *placement) next(replicas int) []int32 {
	n := len(p.brokers)
	leader := p.brokers[p.assigned%n]
	chosen, racks := []int32{leader.id}, []string{leader.rack}
	shift := 1
	if n > 1 {
		shift += p.assigned / n % (n - 1)
	}
	for _, distinctRacks := range []bool{true, false} {
		for i := range n {
			b := p.brokers[(p.assigned+shift+i)%n]
			if len(chosen) == replicas || slices.Contains(chosen, b.id) || distinctRacks && b.rack != "" && slices.Contains(racks, b.rack) {
				continue
			}
			chosen, racks = append(chosen, b.id), append(racks, b.rack)
		}
	}
	p.assigned++
	return chosen
}
