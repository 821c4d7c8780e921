package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// IncrementalAlterConfigs, key 44, versions 0 to 1, sets, deletes, appends to or subtracts from
// individual keys (KIP-339). It is forwarded to the active controller, except for changes to this
// node's log levels.
func (h *Handler) incrementalAlterConfigs(ctx context.Context, c call, req *kmsg.IncrementalAlterConfigsRequest) *kmsg.IncrementalAlterConfigsResponse {
	resp := kmsg.NewPtrIncrementalAlterConfigsResponse()
	forward := kmsg.NewPtrIncrementalAlterConfigsRequest()
	forward.Version, forward.ValidateOnly = 1, req.ValidateOnly
	addResult := func(r kmsg.IncrementalAlterConfigsRequestResource, err error) {
		one := kmsg.NewIncrementalAlterConfigsResponseResource()
		one.ResourceType, one.ResourceName = r.ResourceType, r.ResourceName
		one.ErrorCode, one.ErrorMessage = codeOf(err), configMessage(err)
		resp.Resources = append(resp.Resources, one)
	}
	for _, r := range req.Resources {
		if r.ResourceType == kmsg.ConfigResourceTypeBrokerLogger {
			addResult(r, h.alterLoggers(c, r, req.ValidateOnly))
			continue
		}
		err := checkNames(r.Configs)
		if err == nil {
			err = h.authorizeAlterConfigs(c, r.ResourceType, r.ResourceName)
		}
		if err == nil {
			err = h.authorizeReservedKeys(c, r.ResourceType, r.ResourceName, r.Configs)
		}
		if err == nil {
			err = h.checkBrokerConfigs(r.ResourceType, r.ResourceName, incrementalSettings(r))
		}
		var owner *configChange
		if err == nil {
			owner, err = h.authorizeDeadLetters(c, r.ResourceType, r.Configs)
		}
		if err != nil {
			addResult(r, err)
			continue
		}
		if owner != nil {
			r.Configs = append(r.Configs, *owner)
		}
		forward.Resources = append(forward.Resources, r)
	}
	if len(forward.Resources) == 0 {
		return resp
	}
	forwarded, err := callController[*kmsg.IncrementalAlterConfigsResponse](ctx, h, c, 0, forward)
	if err != nil {
		for _, r := range forward.Resources {
			addResult(r, err)
		}
		return resp
	}
	for i, r := range forwarded.Resources {
		if r.ErrorCode == 0 && !req.ValidateOnly && i < len(forward.Resources) {
			h.warnIneffectiveKeys(r.ResourceType, r.ResourceName, incrementalSettings(forward.Resources[i]))
		}
	}
	resp.Resources = append(resp.Resources, forwarded.Resources...)
	return resp
}

// incrementalSettings returns the keys and values that the request sets for a resource. It omits
// deletions, because deleting an unset key is never an error.
func incrementalSettings(r kmsg.IncrementalAlterConfigsRequestResource) (set []setting) {
	for _, each := range r.Configs {
		if each.Op != kmsg.IncrementalAlterConfigOpDelete {
			set = append(set, settingOf(each.Name, each.Value))
		}
	}
	return set
}
