package released

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// printer collects lines. Each line is a JSON object whose only key names the kind of data.
type printer struct {
	address string
	adm     *kadm.Client
	lines   []string
	failure error // the first encoding error
}

func (p *printer) line(kind string, v any) {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if err := e.Encode(map[string]any{kind: v}); err != nil && p.failure == nil {
		p.failure = err
	}
	p.lines = append(p.lines, b.String())
}

// Print reads back the data that Fill wrote to the broker at address (host:port), and returns one
// line per item, sorted.
func Print(ctx context.Context, address string) ([]string, error) {
	cl, err := client(address)
	if err != nil {
		return nil, err
	}
	defer cl.Close()
	p := &printer{address: address, adm: kadm.NewClient(cl)}
	for _, part := range []func(context.Context) error{p.topics, p.groups, p.users} {
		if err := part(ctx); err != nil {
			return nil, err
		}
	}
	slices.Sort(p.lines)
	return p.lines, p.failure
}

func (p *printer) topics(ctx context.Context) error {
	topics, err := p.adm.ListTopics(ctx)
	if err != nil {
		return err
	}
	for _, name := range topics.Names() {
		p.line("topic", map[string]any{"name": name, "id": topics[name].ID.String(), "partitions": len(topics[name].Partitions)})
		if err := p.records(ctx, name); err != nil {
			return fmt.Errorf("read %s: %w", name, err)
		}
	}
	configs, err := p.adm.DescribeTopicConfigs(ctx, topics.Names()...)
	for _, c := range configs {
		for _, e := range c.Configs {
			// Earlier releases store internal.segment.bytes, but do not describe it.
			if e.Source == kmsg.ConfigSourceDynamicTopicConfig && e.Key != "internal.segment.bytes" {
				p.line("config", []string{c.Name, e.Key, e.MaybeValue()})
			}
		}
	}
	return err
}

func (p *printer) groups(ctx context.Context) error {
	for _, group := range groups {
		offsets, err := p.adm.FetchOffsets(ctx, group)
		if err != nil {
			return err
		}
		for _, o := range offsets.Sorted() {
			p.line("offset", map[string]any{"group": group, "topic": o.Topic, "partition": o.Partition, "at": o.At, "metadata": o.Metadata})
		}
	}
	shares, err := p.adm.DescribeShareGroupOffsets(ctx, "sharers")
	for _, s := range shares.Sorted() {
		p.line("share", s)
	}
	return err
}

func (p *printer) users(ctx context.Context) error {
	quotas, err := p.adm.DescribeClientQuotas(ctx, false, []kadm.DescribeClientQuotaComponent{{Type: "client-id", MatchType: kmsg.QuotasMatchTypeAny}})
	if err != nil {
		return err
	}
	for _, q := range quotas {
		p.line("quota", map[string]any{"entity": q.Entity.String(), "values": q.Values})
	}
	users, err := p.adm.DescribeUserSCRAMs(ctx)
	for _, u := range users.Sorted() {
		p.line("scram", map[string]any{"user": u.User, "infos": u.CredInfos})
	}
	return err
}

// records reads the committed records of all partitions of a topic. For a compacted topic it prints
// only the latest record of each key, because the cleaner may or may not have removed the others.
func (p *printer) records(ctx context.Context, topic string) error {
	starts, err := p.adm.ListStartOffsets(ctx, topic)
	if err != nil {
		return err
	}
	ends, err := p.adm.ListCommittedOffsets(ctx, topic)
	if err != nil {
		return err
	}
	from, left := map[int32]kgo.Offset{}, map[int32]int64{}
	starts.Each(func(o kadm.ListedOffset) {
		end, _ := ends.Lookup(topic, o.Partition)
		p.line("bounds", map[string]any{"topic": topic, "partition": o.Partition, "start": o.Offset, "end": end.Offset})
		if from[o.Partition] = kgo.NewOffset().At(o.Offset); end.Offset > o.Offset {
			left[o.Partition] = end.Offset
		}
	})
	reader, err := client(p.address, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: from}), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords())
	if err != nil {
		return err
	}
	defer reader.Close()
	latest := map[string]string{}
	for len(left) > 0 {
		fetches := reader.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return err
		}
		fetches.EachRecord(func(r *kgo.Record) {
			if topic == "compacted" {
				latest[fmt.Sprintf("%d/%s", r.Partition, r.Key)] = fmt.Sprintf("%d %s", r.Offset, abbreviate(r.Value))
			} else if !r.Attrs.IsControl() {
				p.record(r)
			}
			if r.Offset+1 >= left[r.Partition] {
				delete(left, r.Partition)
			}
		})
	}
	for key, value := range latest {
		p.line("latest", []string{topic, key, value})
	}
	return nil
}

func (p *printer) record(r *kgo.Record) {
	headers := []string{}
	for _, h := range r.Headers {
		headers = append(headers, fmt.Sprintf("%s=%x", h.Key, h.Value))
	}
	p.line("record", map[string]any{
		"topic": r.Topic, "partition": r.Partition, "offset": r.Offset, "ms": r.Timestamp.UnixMilli(), "key": string(r.Key), "value": abbreviate(r.Value),
		"null": r.Value == nil, "headers": headers,
	})
}

// abbreviate shortens a long value to a prefix, its length and its checksum.
func abbreviate(value []byte) string {
	if len(value) < 200 {
		return string(value)
	}
	prefix := value[:max(bytes.LastIndexByte(value[:60], ' '), 0)]
	return fmt.Sprintf("%s… %d bytes, crc %08x", prefix, len(value), crc32.ChecksumIEEE(value))
}
