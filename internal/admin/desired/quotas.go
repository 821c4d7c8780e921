package desired

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/protocol/errorcode"
	"odradek/broker/protocol/permission"
)

// entityTypes lists the components of a quota's entity, which a file names as the protocol does.
var entityTypes = []string{"user", "client-id", "ip"}

// defaultEntity is the name that selects the default quota for an entity type.
const defaultEntity = "<default>"

type quota struct {
	entity map[string]string // names by entity type
	config map[string]string // numbers, as formatNumber returns them
}

// name identifies the quota's entity: user="ann" client-id="<default>".
func (q quota) name() string {
	var parts []string
	for _, kind := range entityTypes {
		if name, ok := q.entity[kind]; ok {
			parts = append(parts, fmt.Sprintf("%s=%q", kind, name))
		}
	}
	return strings.Join(parts, " ")
}

func formatNumber(n float64) string { return strconv.FormatFloat(n, 'f', -1, 64) }

func (c Cluster) readQuotas(ctx context.Context) (map[string]quota, error) {
	resp, err := kmsg.NewPtrDescribeClientQuotasRequest().RequestWith(ctx, c.Brokers)
	if err != nil {
		return nil, err
	}
	if err := errorcode.Err(resp.ErrorCode, resp.ErrorMessage); err != nil {
		return nil, permission.Explain(err, permission.DescribeConfigs)
	}
	quotas := map[string]quota{}
	for _, entry := range resp.Entries {
		q := quota{map[string]string{}, map[string]string{}}
		for _, part := range entry.Entity {
			q.entity[part.Type] = *cmp.Or(part.Name, new(defaultEntity))
		}
		for _, value := range entry.Values {
			q.config[value.Key] = formatNumber(value.Value)
		}
		quotas[q.name()] = q
	}
	return quotas, nil
}

// coversQuota goes by the quota's user or, if it has none, by its client ID.
func (c Cluster) coversQuota(q quota) bool {
	return c.covers(cmp.Or(q.entity["user"], q.entity["client-id"]))
}

func (p *planner) planQuotas(ctx context.Context) error {
	have, err := p.readQuotas(ctx)
	if err != nil {
		return err
	}
	for _, name := range sortedKeys(p.want.quotas) {
		o, want, action := object{"quota", name}, p.want.quotas[name], "create"
		if _, exists := have[name]; exists {
			action = "update"
		}
		if changes, details := p.diffConfig(o, have[name].config, want.config); len(changes) > 0 {
			p.addValidated(action, o, details, p.alterQuota(want, changes))
		}
	}
	for _, name := range sortedKeys(have) {
		if _, isListed := p.want.quotas[name]; !isListed && p.prunes(Quotas) && p.coversQuota(have[name]) {
			resets := map[string]*string{}
			for key := range have[name].config {
				resets[key] = nil
			}
			p.addValidated("delete", object{"quota", name}, nil, p.alterQuota(have[name], resets))
		}
	}
	return nil
}

func (p *planner) alterQuota(q quota, changes map[string]*string) request {
	p.need(permission.OnCluster(permission.AlterConfigs))
	var entry kmsg.AlterClientQuotasRequestEntry
	for _, kind := range sortedKeys(q.entity) {
		part := kmsg.AlterClientQuotasRequestEntryEntity{Type: kind}
		if name := q.entity[kind]; name != defaultEntity {
			part.Name = &name
		}
		entry.Entity = append(entry.Entity, part)
	}
	for _, key := range sortedKeys(changes) {
		op := kmsg.AlterClientQuotasRequestEntryOp{Key: key, Remove: changes[key] == nil}
		if !op.Remove {
			op.Value, _ = strconv.ParseFloat(*changes[key], 64) // The text comes from formatNumber.
		}
		entry.Ops = append(entry.Ops, op)
	}
	return func(ctx context.Context, validateOnly bool) error {
		req := kmsg.NewPtrAlterClientQuotasRequest()
		req.Entries, req.ValidateOnly = append(req.Entries, entry), validateOnly
		resp, err := req.RequestWith(ctx, p.Brokers)
		if err != nil || len(resp.Entries) == 0 {
			return cmp.Or(err, errNoResult)
		}
		return errorcode.Err(resp.Entries[0].ErrorCode, resp.Entries[0].ErrorMessage)
	}
}
