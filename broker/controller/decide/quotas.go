package decide

import (
	"math"
	"net/netip"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/metadata"
)

// quotaKey describes the valid uses of a quota.
type quotaKey struct {
	forIP   bool // for IP entities; otherwise for users and client IDs
	integer bool // the value must be an integer
}

// quotaKeys holds all supported quotas by their Kafka names.
var quotaKeys = map[string]quotaKey{
	"producer_byte_rate":       {integer: true},
	"consumer_byte_rate":       {integer: true},
	"request_percentage":       {},
	"controller_mutation_rate": {},
	"connection_creation_rate": {forIP: true, integer: true},
}

// AlterClientQuotas sets and removes quotas, for each entity independently (KIP-546, KIP-612). The
// errors match Kafka's ClientQuotaControlManager. If a request lists an entity twice, the response
// has a single result for it, which is an error. As in Kafka, the first of the two entries is still
// applied.
func (p *Plan) AlterClientQuotas(req *kmsg.AlterClientQuotasRequest) *kmsg.AlterClientQuotasResponse {
	resp := req.ResponseKind().(*kmsg.AlterClientQuotasResponse)
	at := map[metadata.QuotaEntity]int{}
	for i := range req.Entries {
		entry := &req.Entries[i]
		entity, parts, f := readEntity(entry)
		if first, duplicate := at[entity]; duplicate && f == nil {
			result := &resp.Entries[first]
			result.ErrorCode, result.ErrorMessage = failf(kerr.InvalidRequest, "Ignoring duplicate entity %s", nameOf(parts)).wire()
			continue
		}
		if f == nil {
			at[entity] = len(resp.Entries)
			f = p.alterQuotas(entity, entry, parts, req.ValidateOnly)
		}
		result := kmsg.NewAlterClientQuotasResponseEntry()
		result.ErrorCode, result.ErrorMessage = f.wire()
		for _, part := range parts {
			one := kmsg.NewAlterClientQuotasResponseEntryEntity()
			one.Type, one.Name = part.Type, part.Name
			result.Entity = append(result.Entity, one)
		}
		// Kafka lists the client ID before the user, whatever the request's order.
		slices.SortFunc(result.Entity, func(a, b kmsg.AlterClientQuotasResponseEntryEntity) int { return strings.Compare(a.Type, b.Type) })
		resp.Entries = append(resp.Entries, result)
	}
	return resp
}

// readEntity parses an entry's entity. If an entity type is repeated, the last one wins.
func readEntity(entry *kmsg.AlterClientQuotasRequestEntry) (e metadata.QuotaEntity, parts []kmsg.AlterClientQuotasRequestEntryEntity, f *failure) {
	for _, part := range entry.Entity {
		if same := slices.IndexFunc(parts, func(o kmsg.AlterClientQuotasRequestEntryEntity) bool { return o.Type == part.Type }); same >= 0 {
			parts[same] = part
		} else {
			parts = append(parts, part)
		}
	}
	if len(parts) == 0 {
		return e, nil, failf(kerr.InvalidRequest, "Invalid empty client quota entity")
	}
	for _, part := range parts {
		name := metadata.QuotaName{Kind: metadata.QuotaDefault}
		if part.Name != nil {
			name = metadata.QuotaName{Kind: metadata.QuotaNamed, Name: *part.Name}
		}
		switch {
		case part.Type == "user":
			e.User = name
		case part.Type == "client-id":
			e.ClientID = name
		case part.Type == "ip":
			e.IP = name
		default:
			return e, parts, failf(kerr.InvalidRequest, "Unhandled client quota entity type: %s", part.Type)
		}
		if part.Name != nil && *part.Name == "" {
			return e, parts, failf(kerr.InvalidRequest, "Empty %s not supported", part.Type)
		}
	}
	if e.IP.Kind != metadata.QuotaAbsent && len(parts) > 1 {
		return e, parts, failf(kerr.InvalidRequest, "Invalid quota entity combination, IP entity should not be combined with User or ClientId")
	}
	return e, parts, nil
}

func nameOf(parts []kmsg.AlterClientQuotasRequestEntryEntity) string {
	var words []string
	for _, part := range parts {
		name := "<default>"
		if part.Name != nil {
			name = *part.Name
		}
		words = append(words, part.Type+"="+name)
	}
	return strings.Join(words, ", ")
}

func (p *Plan) alterQuotas(entity metadata.QuotaEntity, entry *kmsg.AlterClientQuotasRequestEntry, parts []kmsg.AlterClientQuotasRequestEntryEntity, validateOnly bool) *failure {
	if _, err := netip.ParseAddr(entity.IP.Name); entity.IP.Kind == metadata.QuotaNamed && err != nil {
		return failf(kerr.InvalidRequest, "%s is not a valid IP address.", entity.IP.Name)
	}
	for i, op := range entry.Ops {
		if slices.ContainsFunc(entry.Ops[:i], func(other kmsg.AlterClientQuotasRequestEntryOp) bool { return other.Key == op.Key }) {
			return failf(kerr.InvalidRequest, "Ignoring duplicate entity %s", nameOf(parts))
		}
		if f := checkQuota(entity, &op); f != nil {
			return f
		}
	}
	if validateOnly {
		return nil
	}
	for _, op := range entry.Ops {
		current, set := p.Image().Quota(entity)[op.Key]
		switch {
		case op.Remove && set:
			p.add(&metadata.QuotaRecord{Entity: entity, Key: op.Key, Remove: true})
		case !op.Remove && (!set || current != op.Value):
			p.add(&metadata.QuotaRecord{Entity: entity, Key: op.Key, Value: op.Value})
		}
	}
	return nil
}

func checkQuota(entity metadata.QuotaEntity, op *kmsg.AlterClientQuotasRequestEntryOp) *failure {
	key, known := quotaKeys[op.Key]
	if !known || key.forIP != (entity.IP.Kind != metadata.QuotaAbsent) {
		return failf(kerr.InvalidRequest, "Invalid configuration key %s", op.Key)
	}
	long := tooLong("The user or client id", entity.User.Name, entity.ClientID.Name)
	const epsilon = 1e-6 // tolerance for integer values
	switch {
	case op.Remove:
		return nil
	case long != nil:
		return long
	case !(op.Value > 0):
		return failf(kerr.InvalidRequest, "Quota %s must be greater than 0", op.Key)
	case math.IsInf(op.Value, 0) || key.integer && op.Value > math.MaxInt64:
		return failf(kerr.InvalidRequest, "%s is too large.", op.Key)
	case key.integer && math.Abs(op.Value-math.Round(op.Value)) > epsilon:
		return failf(kerr.InvalidRequest, "%s cannot be a fractional value.", op.Key)
	}
	return nil
}
