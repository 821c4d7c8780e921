package decide

import (
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/config"
	"odradek/broker/metadata"
)

// IncrementalAlterConfigs sets, deletes, appends to and subtracts from individual configs
// (KIP-339).
func (p *Plan) IncrementalAlterConfigs(req *kmsg.IncrementalAlterConfigsRequest) *kmsg.IncrementalAlterConfigsResponse {
	resp := req.ResponseKind().(*kmsg.IncrementalAlterConfigsResponse)
	seen := map[metadata.ConfigResource]int{}
	for _, rr := range req.Resources {
		seen[metadata.ConfigResource{Type: int8(rr.ResourceType), Name: rr.ResourceName}]++
	}
	for i := range req.Resources {
		rr := &req.Resources[i]
		resource := metadata.ConfigResource{Type: int8(rr.ResourceType), Name: rr.ResourceName}
		result := kmsg.NewIncrementalAlterConfigsResponseResource()
		result.ResourceType, result.ResourceName = rr.ResourceType, rr.ResourceName
		f := p.checkResource(resource, seen[resource], i)
		var next map[string]string
		if f == nil {
			next, f = p.incremented(resource, rr.Configs)
		}
		if f == nil {
			f = p.replaceConfigs(resource, next, req.ValidateOnly)
		}
		if f == nil && !req.ValidateOnly {
			p.keepChosenMinISR(resource, rr.Configs)
		}
		result.ErrorCode, result.ErrorMessage = f.wire()
		resp.Resources = append(resp.Resources, result)
	}
	return resp
}

// AlterConfigs replaces all configs of a resource. Keys that the request omits revert to their
// defaults.
func (p *Plan) AlterConfigs(req *kmsg.AlterConfigsRequest) *kmsg.AlterConfigsResponse {
	resp := req.ResponseKind().(*kmsg.AlterConfigsResponse)
	seen := map[metadata.ConfigResource]int{}
	for _, rr := range req.Resources {
		seen[metadata.ConfigResource{Type: int8(rr.ResourceType), Name: rr.ResourceName}]++
	}
	for i := range req.Resources {
		rr := &req.Resources[i]
		resource := metadata.ConfigResource{Type: int8(rr.ResourceType), Name: rr.ResourceName}
		result := kmsg.NewAlterConfigsResponseResource()
		result.ResourceType, result.ResourceName = rr.ResourceType, rr.ResourceName
		f := p.checkResource(resource, seen[resource], i)
		next := map[string]string{}
		for key, value := range p.Image().Config(resource) {
			if survivesOmission(key, value) {
				next[key] = value
			}
		}
		for _, c := range rr.Configs {
			if f == nil {
				f = checkConfig(resource, c.Name, c.Value)
			}
			if f == nil {
				next[c.Name] = *c.Value
			}
		}
		if f == nil {
			f = p.checkOneValues(resource, next)
		}
		if f == nil {
			f = p.replaceConfigs(resource, next, req.ValidateOnly)
		}
		result.ErrorCode, result.ErrorMessage = f.wire()
		resp.Resources = append(resp.Resources, result)
	}
	return resp
}

// replaceConfigs replaces a resource's configs, unless their combination is invalid. The caller has
// validated each of them individually.
func (p *Plan) replaceConfigs(resource metadata.ConfigResource, next map[string]string, validateOnly bool) *failure {
	if resource.Type == metadata.ResourceGroup && len(resource.Name) > metadata.GroupIDBytesMax && len(next) > 0 {
		return failf(kerr.InvalidGroupID, "The group ID is longer than %d bytes.", metadata.GroupIDBytesMax)
	}
	if f := p.checkCombination(resource, next); f != nil {
		return f
	}
	if f := p.checkExists(resource); f != nil {
		return f
	}
	if !validateOnly {
		p.setConfigs(resource, next)
	}
	return nil
}

// resourcesPerRequestMax limits the resources that one request makes the controller validate, apart
// from existing topics. The controller handles no heartbeats meanwhile.
const resourcesPerRequestMax = 10_000

var tooManyResources = failf(kerr.PolicyViolation, "A request can name at most %d resources.", resourcesPerRequestMax)

// checkResource validates the resource at an index of a request that names it the given number of times.
func (p *Plan) checkResource(resource metadata.ConfigResource, times, index int) *failure {
	if index >= resourcesPerRequestMax && (resource.Type != metadata.ResourceTopic || p.Image().Topic(resource.Name) == nil) {
		return tooManyResources
	}
	if times > 1 {
		return failf(kerr.InvalidRequest, "Each resource must appear at most once.")
	}
	switch resource.Type {
	case metadata.ResourceTopic:
		if resource.Name == "" {
			return failf(kerr.InvalidRequest, "A topic resource needs a name. Set defaults for topics on the brokers.")
		}
		if p.Image().Topic(resource.Name) == nil {
			return checkTopicName(resource.Name)
		}
	case metadata.ResourceBroker:
		if resource.Name == "" {
			return nil
		}
		id, err := strconv.ParseInt(resource.Name, 10, 32)
		if err != nil || strconv.Itoa(int(id)) != resource.Name {
			return failf(kerr.InvalidRequest, "Invalid broker name %s", resource.Name)
		}
		if p.Image().Brokers[int32(id)] == nil {
			return failf(kerr.BrokerIDNotRegistered, "No broker with id %d found.", id)
		}
	case metadata.ResourceGroup, metadata.ResourceClientMetrics:
		return tooLong("The resource's name", resource.Name)
	default:
		return failf(kerr.InvalidRequest, "Unsupported resource type %d", resource.Type)
	}
	return nil
}

// checkExists returns a failure if a config resource doesn't exist. Callers run it after the other
// checks, so that invalid configs are reported first.
func (p *Plan) checkExists(resource metadata.ConfigResource) *failure {
	switch {
	case resource.Type == metadata.ResourceTopic && p.Image().Topic(resource.Name) == nil:
		return failf(kerr.UnknownTopicOrPartition, "The topic '%s' does not exist.", resource.Name)
	case isDefaultGroup(resource):
		return failf(kerr.InvalidRequest, "%s", defaultGroupMessage)
	case resource.Type == metadata.ResourceClientMetrics && resource.Name == "":
		return failf(kerr.InvalidRequest, "Subscription name can't be empty")
	}
	return nil
}

// isDefaultGroup reports whether a resource is a group without a name. Its keys and values are not
// validated.
func isDefaultGroup(resource metadata.ConfigResource) bool {
	return resource.Type == metadata.ResourceGroup && resource.Name == ""
}

const defaultGroupMessage = "Default group resources are not allowed."

func scopeOf(resource metadata.ConfigResource) config.Scope {
	switch resource.Type {
	case metadata.ResourceTopic:
		return config.ScopeTopic
	case metadata.ResourceGroup:
		return config.ScopeGroup
	case metadata.ResourceClientMetrics:
		return config.ScopeClientMetrics
	}
	return config.ScopeBroker
}

func checkConfig(resource metadata.ConfigResource, key string, value *string) *failure {
	if value == nil {
		return failf(kerr.InvalidRequest, "Null value not supported for: %s", key)
	}
	if f := tooLong("A key", key); f != nil {
		return f
	}
	if resource.Type == metadata.ResourceBroker && config.IsCustom(key) {
		return tooLong("The value of "+key, *value)
	}
	err := config.Check(scopeOf(resource), key, *value)
	switch {
	case err == nil:
		return nil
	case isDefaultGroup(resource):
		return failf(kerr.InvalidRequest, "%s", defaultGroupMessage)
	case resource.Type == metadata.ResourceClientMetrics && errors.Is(err, config.ErrUnknownKey):
		return failf(kerr.InvalidRequest, "%s", err.Error())
	case resource.Type == metadata.ResourceBroker && !errors.Is(err, config.ErrUnknownKey):
		return failf(kerr.InvalidRequest, "%s", err.Error()) // in Kafka, the broker validates this
	}
	return failf(kerr.InvalidConfig, "%s", err.Error())
}

// checkCombination validates the constraints that involve several keys of a resource.
func (p *Plan) checkCombination(resource metadata.ConfigResource, next map[string]string) *failure {
	if isDefaultGroup(resource) {
		return nil // rejected by checkExists
	}
	if f := p.checkProtection(resource, next); f != nil {
		return f
	}
	layers := p.layers()
	var err error
	switch resource.Type {
	case metadata.ResourceGroup:
		err = layers.CheckGroup(next)
		topic, level := next[config.DeadLetterTopic], p.Image().FeatureLevel(metadata.ShareVersion)
		if level < metadata.DeadLetterLevel && topic != "" && topic != p.Image().Config(resource)[config.DeadLetterTopic] {
			return failf(kerr.InvalidConfig, "Dead-letter queues need share.version %d, and the cluster has %d: %s", metadata.DeadLetterLevel, level, finalizeAdvice)
		}
	case metadata.ResourceTopic:
		if err = layers.CheckTopic(next); err != nil {
			break
		}
		if f := p.checkTiering(resource.Name, next); f != nil {
			return f
		}
		if next[config.MirrorSource] != "" {
			// A leader with an older release would accept producers' records, and assign different
			// offsets to the mirrored ones.
			return p.requireLevel(metadata.Level43, "Mirrors")
		}
	case metadata.ResourceClientMetrics:
		if err = config.CheckClientMetrics(next); err != nil {
			return failf(kerr.InvalidRequest, "%s", err.Error())
		}
	case metadata.ResourceBroker:
		before := layers
		if resource.Name == "" {
			layers.Cluster = next
		} else {
			before.Broker, layers.Broker = p.Image().Config(resource), next
		}
		if err = layers.CheckBroker(); err == nil {
			err = layers.CheckChange(before)
		}
		if err != nil {
			return failf(kerr.InvalidRequest, "%s", err.Error()) // in Kafka, the broker validates this
		}
	}
	if err != nil {
		return failf(kerr.InvalidConfig, "%s", err.Error())
	}
	return nil
}

// incremented returns a resource's configs with the changes applied.
func (p *Plan) incremented(resource metadata.ConfigResource, changes []kmsg.IncrementalAlterConfigsRequestResourceConfig) (map[string]string, *failure) {
	next := maps.Clone(p.Image().Config(resource))
	if next == nil {
		next = map[string]string{}
	}
	touched := map[string]bool{}
	for _, change := range changes {
		if touched[change.Name] {
			return nil, failf(kerr.InvalidRequest, "Error due to duplicate config keys: %s", change.Name)
		}
		touched[change.Name] = true
		if change.Op == kmsg.IncrementalAlterConfigOpDelete {
			delete(next, change.Name)
			continue
		}
		value := change.Value
		if change.Op != kmsg.IncrementalAlterConfigOpSet && value != nil {
			edited, f := editedList(resource, next, change)
			if f != nil {
				return nil, f
			}
			value = &edited
		}
		if f := checkConfig(resource, change.Name, value); f != nil {
			return nil, f
		}
		next[change.Name] = *value
	}
	if f := p.checkOneValues(resource, next); f != nil {
		return nil, f
	}
	return next, nil
}

// editedList appends to or subtracts from a list config. An unset list starts from its default.
func editedList(resource metadata.ConfigResource, current map[string]string, change kmsg.IncrementalAlterConfigsRequestResourceConfig) (string, *failure) {
	key := config.Lookup(scopeOf(resource), change.Name)
	if change.Op != kmsg.IncrementalAlterConfigOpAppend && change.Op != kmsg.IncrementalAlterConfigOpSubtract {
		return "", failf(kerr.InvalidRequest, "Unknown operation %d for %s", change.Op, change.Name)
	}
	// Kafka's controller treats no client metrics key as a list.
	if key == nil || key.Type != config.List || resource.Type == metadata.ResourceClientMetrics {
		return "", failf(kerr.InvalidConfig, "Can't %s to key %s because its type is not LIST.", change.Op, change.Name)
	}
	text, set := current[change.Name]
	if !set {
		text = key.Default
	}
	list, present := splitList(text), map[string]bool{}
	for _, item := range list {
		present[item] = true
	}
	for _, item := range splitList(*change.Value) {
		if change.Op == kmsg.IncrementalAlterConfigOpSubtract {
			delete(present, item)
		} else if !present[item] {
			list, present[item] = append(list, item), true
		}
	}
	return strings.Join(slices.DeleteFunc(list, func(item string) bool { return !present[item] }), ","), nil
}

func splitList(text string) []string {
	var list []string
	for item := range strings.SplitSeq(text, ",") {
		if item = strings.TrimSpace(item); item != "" {
			list = append(list, item)
		}
	}
	return list
}

// setConfigs adds the records that change a resource's configs to next.
func (p *Plan) setConfigs(resource metadata.ConfigResource, next map[string]string) {
	old := maps.Clone(p.Image().Config(resource))
	wasTiered := resource.Type == metadata.ResourceTopic && p.topicConfig(resource.Name).Tiered
	changed := false
	for _, key := range slices.Sorted(maps.Keys(next)) {
		if value, ok := old[key]; !ok || value != next[key] {
			p.add(&metadata.ConfigRecord{Resource: resource, Key: key, Value: next[key]})
			changed = true
		}
	}
	for _, key := range slices.Sorted(maps.Keys(old)) {
		if _, stays := next[key]; !stays {
			p.add(&metadata.ConfigRecord{Resource: resource, Key: key, Remove: true})
			changed = true
		}
	}
	if wasTiered && !p.topicConfig(resource.Name).Tiered {
		p.deactivateTiers(p.Image().Topic(resource.Name))
	}
	if changed {
		p.reevaluatePartitions(resource)
		p.growTopic(resource)
	}
}

// reevaluatePartitions updates the partitions that a config change affects. The updates are in the
// same batch as the config change, so that no leader sees the new configs without them:
//
//   - Lowering min.insync.replicas can empty an ELR. The smaller ISR may now acknowledge records,
//     which the ELR's members would lack.
//   - Enabling unclean leader election elects leaders for leaderless partitions.
//   - A reassignment may be able to complete.
func (p *Plan) reevaluatePartitions(resource metadata.ConfigResource) {
	if resource.Type == metadata.ResourceGroup || resource.Type == metadata.ResourceClientMetrics {
		return
	}
	topics := p.Image().AllTopics()
	if resource.Type == metadata.ResourceTopic {
		topics = slices.Values([]*metadata.Topic{p.Image().Topic(resource.Name)})
	} else if resource.Name != "" {
		return // a single broker's configs don't affect topics
	}
	for topic := range topics {
		for index, partition := range topic.Partitions {
			if partition.Leader == metadata.NoLeader || len(partition.ELR) > 0 || partition.Reassigning() {
				p.commit(topic, int32(index), p.change(topic, partition))
			}
		}
	}
}
