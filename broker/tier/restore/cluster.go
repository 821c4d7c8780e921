package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/passing"
	"odradek/broker/metadata"
	"odradek/broker/protocol/permission"
	"odradek/broker/tier/backup"
)

// targetState is the state of the target cluster.
type targetState struct {
	brokers int
	topics  map[string]backup.TopicID
	// replicas holds the number of replicas of one partition of each topic.
	replicas map[string]int
	// schemasLeader is the leader of the schema registry's topic, if that exists.
	schemasLeader int32
}

func describeTarget(ctx context.Context, client *kgo.Client) (*targetState, error) {
	var resp *kmsg.MetadataResponse
	err := retryRequest(ctx, func() (err error) {
		resp, err = kmsg.NewPtrMetadataRequest().RequestWith(ctx, client)
		return err
	})
	if err != nil {
		return nil, err
	}
	state := &targetState{brokers: len(resp.Brokers), topics: map[string]backup.TopicID{}, replicas: map[string]int{}, schemasLeader: metadata.NoLeader}
	for _, t := range resp.Topics {
		if t.Topic == nil {
			continue
		}
		state.topics[*t.Topic] = t.TopicID
		for _, p := range t.Partitions {
			state.replicas[*t.Topic] = len(p.Replicas)
			if *t.Topic == metadata.SchemasTopic && p.Partition == 0 {
				state.schemasLeader = p.Leader
			}
		}
	}
	return state, nil
}

// planCluster plans everything that does not belong to a topic.
func (p *planner) planCluster(ctx context.Context) error {
	b := p.source.Backup
	if b.Name == "" {
		p.missf("Everything except tiered records, because the source has no intact backup.")
	} else {
		p.missf("Changes of settings, ACLs, users, quotas, group offsets and schemas after the backup.")
		p.missf("Settings of single brokers, delegation tokens, and the state of producers and transactional IDs.")
	}
	if len(p.options.Skip) > 0 {
		p.missf("The parts that were skipped: %s.", strings.Join(p.options.Skip, ", "))
	}
	if p.includes("quotas") {
		p.content.Quotas = b.Quotas
	}
	for _, step := range []struct {
		part string
		plan func(context.Context) error
	}{{"settings", p.planSettings}, {"schemas", p.planSchemas}, {"users", p.planUsers}, {"acls", p.planACLs}} {
		if !p.includes(step.part) {
			continue
		}
		if err := step.plan(ctx); err != nil {
			return fmt.Errorf("check the target cluster's %s: %w", step.part, err)
		}
	}
	return nil
}

// planSettings keeps the saved settings that the target accepts. It may reject some, for example
// those of a listener that it does not have.
func (p *planner) planSettings(ctx context.Context) error {
	if omitted := p.source.Backup.Omitted; len(omitted) > 0 {
		p.missf("Secret settings, which backups do not hold: %s.", strings.Join(omitted, ", "))
	}
	for _, s := range p.source.Backup.Settings {
		s.Values = maps.Clone(s.Values)
		if n, _ := strconv.Atoi(strings.TrimSpace(s.Values[minISRKey])); s.Type == metadata.ResourceBroker && n > p.cluster.brokers {
			s.Values[minISRKey] = strconv.Itoa(p.cluster.brokers)
			p.changef("The cluster's %s drops from %d to %d, the number of the target's brokers.", minISRKey, n, p.cluster.brokers)
		}
		err := alterSettings(ctx, p.client, s, true)
		if passing.IsRejection(err) {
			s.Values, err = p.acceptedSettings(ctx, s)
		}
		if err != nil {
			return permission.Explain(err, permission.AlterConfigs)
		}
		if len(s.Values) > 0 {
			p.content.Settings = append(p.content.Settings, s)
		}
	}
	return nil
}

func (p *planner) acceptedSettings(ctx context.Context, s backup.Settings) (map[string]string, error) {
	all := s.Values
	s.Values = map[string]string{}
	for _, key := range slices.Sorted(maps.Keys(all)) {
		s.Values[key] = all[key]
		if err := alterSettings(ctx, p.client, s, true); passing.IsRejection(err) {
			delete(s.Values, key)
			report := p.rejectf
			if s.Type == metadata.ResourceBroker {
				report = p.missf // these are expected to differ between clusters
			}
			report("The setting %s of %s, which the target rejects: %v.", key, describeResource(s), err)
		} else if err != nil {
			return nil, err
		}
	}
	return s.Values, nil
}

func describeResource(s backup.Settings) string {
	switch s.Type {
	case metadata.ResourceBroker:
		return "the cluster"
	case metadata.ResourceGroup:
		return "group " + s.Name
	}
	return "client metrics subscription " + s.Name
}

func alterSettings(ctx context.Context, client *kgo.Client, s backup.Settings, validateOnly bool) error {
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceType(s.Type), ResourceName: s.Name}
	for _, key := range slices.Sorted(maps.Keys(s.Values)) {
		resource.Configs = append(resource.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Value: new(s.Values[key])})
	}
	return alterConfigs(ctx, client, resource, validateOnly)
}

func alterConfigs(ctx context.Context, client *kgo.Client, resource kmsg.IncrementalAlterConfigsRequestResource, validateOnly bool) error {
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Resources, req.ValidateOnly = []kmsg.IncrementalAlterConfigsRequestResource{resource}, validateOnly
	return retryRequest(ctx, func() error {
		resp, err := req.RequestWith(ctx, client)
		if err != nil {
			return err
		}
		if len(resp.Resources) != 1 {
			return errIncompleteResponse
		}
		return responseError(resp.Resources[0].ErrorCode, resp.Resources[0].ErrorMessage)
	})
}

var errIncompleteResponse = errors.New("the broker's response is incomplete")

func (p *Plan) restoreSettings(ctx context.Context, client *kgo.Client, result *Result) error {
	for _, s := range p.content.Settings {
		// Topics must not be created without the cluster's settings, which hold their defaults.
		if err := alterSettings(ctx, client, s, false); passing.IsRejection(err) && s.Type != metadata.ResourceBroker {
			result.failf("The settings of %s were not restored: %v.", describeResource(s), err)
		} else if err != nil {
			return fmt.Errorf("%s: %w", describeResource(s), err)
		}
	}
	return nil
}

func (p *Plan) restoreQuotas(ctx context.Context, client *kgo.Client, result *Result) error {
	req := kmsg.NewPtrAlterClientQuotasRequest()
	for _, q := range p.content.Quotas {
		var entry kmsg.AlterClientQuotasRequestEntry
		for _, kind := range slices.Sorted(maps.Keys(q.Entity)) {
			entry.Entity = append(entry.Entity, kmsg.AlterClientQuotasRequestEntryEntity{Type: kind, Name: q.Entity[kind]})
		}
		for _, key := range slices.Sorted(maps.Keys(q.Values)) {
			value, err := strconv.ParseFloat(q.Values[key], 64)
			if err != nil {
				return err
			}
			entry.Ops = append(entry.Ops, kmsg.AlterClientQuotasRequestEntryOp{Key: key, Value: value})
		}
		req.Entries = append(req.Entries, entry)
	}
	return inBatches(ctx, result, req.Entries, func(entries []kmsg.AlterClientQuotasRequestEntry) (failed []error, err error) {
		req.Entries = entries
		resp, err := req.RequestWith(ctx, client)
		for i := 0; err == nil && i < len(resp.Entries); i++ {
			if err := responseError(resp.Entries[i].ErrorCode, resp.Entries[i].ErrorMessage); err != nil {
				var entity []string
				for _, part := range resp.Entries[i].Entity {
					entity = append(entity, part.Type+"="+*cmp.Or(part.Name, new("<default>")))
				}
				failed = append(failed, fmt.Errorf("quota of %s: %w", strings.Join(entity, ","), err))
			}
		}
		return failed, err
	})
}

// batchItems is the number of items in one request to the controller.
const batchItems = 1000

// inBatches calls sendBatch for consecutive parts of items.
func inBatches[T any](ctx context.Context, result *Result, items []T, send func([]T) ([]error, error)) error {
	for batch := range slices.Chunk(items, batchItems) {
		if err := sendBatch(ctx, result, batch, send); err != nil {
			return err
		}
	}
	return nil
}

// sendBatch calls send, with retries, and adds the items that the target rejects to result. send
// returns an error for each item that failed, or the error of the whole request.
func sendBatch[T any](ctx context.Context, result *Result, batch []T, send func([]T) ([]error, error)) error {
	return retryRequest(ctx, func() error {
		failed, err := send(batch)
		if i := slices.IndexFunc(failed, func(err error) bool { return !passing.IsRejection(err) }); i >= 0 {
			return failed[i]
		}
		for _, err := range failed {
			result.failf("The target rejects the %v.", err)
		}
		return err
	})
}
