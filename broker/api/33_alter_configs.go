package api

import (
	"context"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/config"
)

// AlterConfigs, key 33, versions 0 to 2, replaces the whole configuration of a resource: keys that
// the request omits revert to their defaults. It is forwarded to the active controller. Clients
// should prefer IncrementalAlterConfigs.
func (h *Handler) alterConfigs(ctx context.Context, c call, req *kmsg.AlterConfigsRequest) *kmsg.AlterConfigsResponse {
	resp := kmsg.NewPtrAlterConfigsResponse()
	forward := kmsg.NewPtrAlterConfigsRequest()
	forward.Version, forward.ValidateOnly = 2, req.ValidateOnly
	reject := func(r kmsg.AlterConfigsRequestResource, err error) {
		result := kmsg.NewAlterConfigsResponseResource()
		result.ResourceType, result.ResourceName = r.ResourceType, r.ResourceName
		result.ErrorCode, result.ErrorMessage = codeOf(err), configMessage(err)
		resp.Resources = append(resp.Resources, result)
	}
	for _, r := range req.Resources {
		err := checkNames(toIncremental(r))
		if err == nil {
			err = h.authorizeAlterConfigs(c, r.ResourceType, r.ResourceName)
		}
		if err == nil {
			err = h.authorizeReservedKeys(c, r.ResourceType, r.ResourceName, toIncremental(r))
		}
		if err == nil {
			err = h.checkBrokerConfigs(r.ResourceType, r.ResourceName, requestSettings(r))
		}
		var owner *configChange
		if err == nil {
			owner, err = h.authorizeDeadLetters(c, r.ResourceType, toIncremental(r))
		}
		if err != nil {
			reject(r, err)
			continue
		}
		if owner != nil {
			r.Configs = append(r.Configs, kmsg.AlterConfigsRequestResourceConfig{Name: owner.Name, Value: owner.Value})
		}
		forward.Resources = append(forward.Resources, r)
	}
	if len(forward.Resources) == 0 {
		return resp
	}
	forwarded, err := callController[*kmsg.AlterConfigsResponse](ctx, h, c, 0, forward)
	if err != nil {
		for _, r := range forward.Resources {
			reject(r, err)
		}
		return resp
	}
	for i, r := range forwarded.Resources {
		if r.ErrorCode == 0 && !req.ValidateOnly && i < len(forward.Resources) {
			h.warnIneffectiveKeys(r.ResourceType, r.ResourceName, requestSettings(forward.Resources[i]))
		}
	}
	resp.Resources = append(resp.Resources, forwarded.Resources...)
	return resp
}

// setting is a key with the value that a request gives it.
type setting struct{ key, value string }

func settingOf(key string, value *string) setting {
	if value == nil {
		return setting{key: key} // the controller rejects null values
	}
	return setting{key, *value}
}

// toIncremental converts the resource's configs to the equivalent SET operations.
func toIncremental(r kmsg.AlterConfigsRequestResource) (changes []kmsg.IncrementalAlterConfigsRequestResourceConfig) {
	for _, each := range r.Configs {
		changes = append(changes, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: each.Name, Value: each.Value, Op: kmsg.IncrementalAlterConfigOpSet})
	}
	return changes
}

func requestSettings(r kmsg.AlterConfigsRequestResource) (set []setting) {
	for _, each := range r.Configs {
		set = append(set, settingOf(each.Name, each.Value))
	}
	return set
}

// authorizeAlterConfigs checks that the client may change a resource's configuration.
func (h *Handler) authorizeAlterConfigs(c call, kind kmsg.ConfigResourceType, name string) error {
	switch kind {
	case kmsg.ConfigResourceTypeTopic:
		if !h.authorizeTopic(c, OpAlterConfigs, name) {
			return kerr.TopicAuthorizationFailed
		}
		return nil
	case kmsg.ConfigResourceTypeBroker:
		if !h.authorizeCluster(c, OpAlterConfigs) {
			return kerr.ClusterAuthorizationFailed
		}
		if name != "" {
			return h.checkOwnID(name)
		}
		return nil
	case kmsg.ConfigResourceTypeGroupConfig:
		if !h.authorizeGroup(c, OpAlterConfigs, name) {
			return kerr.GroupAuthorizationFailed
		}
		return nil
	case kmsg.ConfigResourceTypeClientMetrics:
		if !h.authorizeCluster(c, OpAlterConfigs) {
			return kerr.ClusterAuthorizationFailed
		}
		return nil
	}
	return configErrorf(kerr.InvalidRequest, "Unknown resource type %d", kind)
}

// checkBrokerConfigs validates a change to broker configuration where only the broker itself can.
// It rejects static keys, per-broker keys that are set cluster-wide, and directories that the node
// does not have. The controller checks everything else.
func (h *Handler) checkBrokerConfigs(kind kmsg.ConfigResourceType, name string, set []setting) error {
	if kind != kmsg.ConfigResourceTypeBroker {
		return nil
	}
	var static, single []string
	for _, s := range set {
		if config.IsStatic(s.key) {
			static = append(static, s.key)
		} else if k := config.Lookup(config.ScopeBroker, s.key); k != nil && k.OneNode && name == "" {
			single = append(single, s.key)
		}
	}
	slices.Sort(static)
	switch {
	case len(static) > 0:
		return configErrorf(kerr.InvalidRequest, "Cannot update these configs dynamically: [%s]", strings.Join(static, ", "))
	case len(single) > 0:
		return configErrorf(kerr.InvalidRequest, "Cannot update these configs at default cluster level, broker id must be specified: [%s]", strings.Join(single, ", "))
	}
	for _, s := range set {
		if err := h.node.CheckOwn(s.key, s.value); err != nil {
			return configErrorf(kerr.InvalidRequest, "%s", err.Error())
		}
	}
	if h.CheckListeners == nil || name == "" {
		return nil
	}
	settings := map[string]string{}
	for _, s := range set {
		settings[s.key] = s.value
	}
	if err := h.CheckListeners(settings); err != nil {
		return configErrorf(kerr.InvalidRequest, "%s", err.Error())
	}
	return nil
}

// warnIneffectiveKeys logs a warning for each key in set that has no effect.
func (h *Handler) warnIneffectiveKeys(kind kmsg.ConfigResourceType, resource string, set []setting) {
	scope := config.ScopeBroker
	switch kind {
	case kmsg.ConfigResourceTypeTopic:
		scope = config.ScopeTopic
	case kmsg.ConfigResourceTypeGroupConfig:
		scope = config.ScopeGroup
	case kmsg.ConfigResourceTypeClientMetrics:
		scope = config.ScopeClientMetrics
	}
	for _, s := range set {
		if config.HasNoEffect(scope, s.key) {
			h.warnIneffective(resource, s.key)
		}
	}
}
