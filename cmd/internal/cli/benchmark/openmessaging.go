package benchmark

import (
	"bytes"
	"fmt"
	"math"
	"strconv"

	"go.yaml.in/yaml/v3"

	"odradek/bench"
	"odradek/broker/base/yamlfile"
)

const (
	workloadBytesMax = 1 << 20
	// openMessagingKeys is the number of distinct keys of the OpenMessaging Benchmark's distributors.
	openMessagingKeys = 10_000
)

// openMessagingFile is a workload file of the OpenMessaging Benchmark.
type openMessagingFile struct {
	yamlfile.Document
	root   *yaml.Node
	unread map[string]*yaml.Node
	notes  []string
}

// parseOpenMessaging converts a workload file of the OpenMessaging Benchmark. The workload's notes
// name each field that is not honoured. Client settings are not part of such a file: acks, linger and
// commits are those of that benchmark's kafka-throughput driver.
func parseOpenMessaging(name string, content []byte) (bench.Workload, error) {
	text, err := yamlfile.ReadText(name, bytes.NewReader(content), workloadBytesMax)
	if err != nil {
		return bench.Workload{}, err
	}
	f := &openMessagingFile{Document: yamlfile.Document{Name: name}, unread: map[string]*yaml.Node{}}
	f.root = f.Parse(text)
	entries := f.Entries(f.root, "a workload")
	for _, e := range entries {
		f.unread[e.Name] = e.Value
	}
	w := bench.Workload{
		Name: f.Text(f.field("name"), "name"), ClientsPerTopic: true, LingerMs: 1, FetchWaitMs: 500, Read: "beside",
		Topics:        f.count("topics", 1, 0),
		Partitions:    int32(f.count("partitionsPerTopic", 1, 0)),
		RecordBytes:   f.count("messageSize", 1, 0),
		Producers:     f.count("producersPerTopic", 1, 0),
		Groups:        f.count("subscriptionsPerTopic", 0, 0),
		Consumers:     f.count("consumerPerSubscription", 0, 0),
		Rate:          f.count("producerRate", 0, 0),
		Seconds:       60 * float64(f.count("testDurationMinutes", 1, 0)),
		LeadInSeconds: 60 * float64(f.count("warmupDurationMinutes", 0, 1)),
	}
	w.CommitEachPoll = w.Groups > 0
	if w.Groups == 0 || w.Consumers == 0 {
		w.Read = "no"
	}
	if w.Rate == 0 {
		f.note("producerRate", "0 produces without a limit, instead of searching for a sustainable rate")
	}
	f.readRecords(&w)
	f.readBacklog(&w)
	for _, e := range entries {
		switch {
		case f.unread[e.Name] == nil:
		case e.Name == "payloadFile" || e.Name == "randomizedPayloadPoolSize":
			f.note(e.Name, "values of messageSize bytes are generated, so that consumers can verify them")
		default:
			f.note(e.Name, "the field is unknown")
		}
	}
	w.Notes = f.notes
	return w, f.Err
}

func (f *openMessagingFile) readRecords(w *bench.Workload) {
	node := f.field("keyDistributor")
	switch distributor := f.Text(node, "keyDistributor"); distributor {
	case "", "NO_KEY":
	case "KEY_ROUND_ROBIN":
		f.note("keyDistributor", "keys are evenly distributed, but in random order")
		fallthrough
	case "RANDOM_NANO":
		w.Keys = openMessagingKeys
	default:
		f.Fail(node, "keyDistributor must be NO_KEY, KEY_ROUND_ROBIN or RANDOM_NANO, got %q", distributor)
	}
	randomized := false
	if node := f.field("useRandomizedPayloads"); node != nil && node.Decode(&randomized) != nil {
		f.Fail(node, "useRandomizedPayloads must be true or false, got %q", node.Value)
	}
	if random := f.ratio("randomBytesRatio", 0); randomized {
		w.Compressible = 1 - random
	}
}

// readBacklog converts the size of the backlog, which is summed over the subscriptions, to the time
// that the producers need to write it.
func (f *openMessagingFile) readBacklog(w *bench.Workload) {
	gib, drained := f.count("consumerBacklogSizeGB", 0, 0), f.ratio("backlogDrainRatio", 1)
	if gib == 0 {
		return
	}
	if w.Rate == 0 || w.Read == "no" {
		f.Fail(f.root, "consumerBacklogSizeGB requires a producerRate and consumers")
		return
	}
	w.BacklogSeconds = float64(gib) * (1 << 30) / float64(w.Groups) / float64(w.RecordBytes) / float64(w.Rate)
	w.Seconds += w.BacklogSeconds
	w.WarmupSeconds, w.LeadInSeconds = w.LeadInSeconds, 0
	f.note("testDurationMinutes", "it counts from when the consumers start to drain the backlog, not from when they finish")
	if drained < 1 {
		f.note("backlogDrainRatio", "the consumers read the whole backlog")
	}
}

func (f *openMessagingFile) note(field, reason string) {
	f.notes = append(f.notes, fmt.Sprintf("%s is not honoured: %s", field, reason))
}

// field marks a field as read, and returns its value or nil.
func (f *openMessagingFile) field(name string) *yaml.Node {
	defer delete(f.unread, name)
	return f.Resolve(f.unread[name])
}

// count returns an integer field. The field is required if its default is below its minimum.
func (f *openMessagingFile) count(name string, minimum, otherwise int) int {
	node := f.field(name)
	n := f.Number(node, name, otherwise)
	if node == nil && n < minimum {
		f.Fail(f.root, "%s is required in a workload of the OpenMessaging Benchmark", name)
	} else if n < minimum || n > math.MaxInt32 {
		f.Fail(node, "%s must be between %d and %d, got %d", name, minimum, math.MaxInt32, n)
	}
	return n
}

func (f *openMessagingFile) ratio(name string, otherwise float64) float64 {
	node := f.field(name)
	if node == nil {
		return otherwise
	}
	ratio, err := strconv.ParseFloat(f.Text(node, name), 64)
	if err != nil || !(ratio >= 0 && ratio <= 1) {
		f.Fail(node, "%s must be between 0 and 1, got %q", name, node.Value)
	}
	return ratio
}
