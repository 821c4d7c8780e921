package api

import (
	"context"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/metadata"
)

// ListConfigResources, key 74, versions 0 to 1, returns the names of configurable resources
// (KIP-1142). Groups and client metrics subscriptions are listed only if they have a configuration.
// Version 0 lists only client metrics subscriptions. Version 1 lists the requested resource types,
// or all types if the request names none.
func (h *Handler) listConfigResources(_ context.Context, c call, req *kmsg.ListConfigResourcesRequest) *kmsg.ListConfigResourcesResponse {
	resp := kmsg.NewPtrListConfigResourcesResponse()
	kinds := req.ResourceTypes
	switch {
	case !h.authorizeCluster(c, OpDescribeConfigs):
		resp.ErrorCode = kerr.ClusterAuthorizationFailed.Code
		return resp
	case c.Version == 0:
		kinds = []int8{int8(kmsg.ConfigResourceTypeClientMetrics)}
	case len(kinds) == 0:
		kinds = configResourceTypes
	}
	for _, kind := range kinds {
		if !slices.Contains(configResourceTypes, kind) {
			resp.ErrorCode = kerr.UnsupportedVersion.Code
			return resp
		}
	}
	img := h.Controller.Image()
	for _, kind := range configResourceTypes {
		if !slices.Contains(kinds, kind) {
			continue
		}
		for _, name := range resourcesOf(img, kmsg.ConfigResourceType(kind)) {
			resource := kmsg.NewListConfigResourcesResponseConfigResource()
			resource.Name, resource.Type = name, kind
			resp.ConfigResources = append(resp.ConfigResources, resource)
		}
	}
	return resp
}

// configResourceTypes lists the resource types that version 1 accepts.
var configResourceTypes = []int8{
	int8(kmsg.ConfigResourceTypeTopic), int8(kmsg.ConfigResourceTypeBroker), int8(kmsg.ConfigResourceTypeBrokerLogger),
	int8(kmsg.ConfigResourceTypeClientMetrics), int8(kmsg.ConfigResourceTypeGroupConfig),
}

func resourcesOf(img *metadata.Image, kind kmsg.ConfigResourceType) (names []string) {
	switch kind {
	case kmsg.ConfigResourceTypeTopic:
		names = slices.Collect(img.TopicNames(""))
	case kmsg.ConfigResourceTypeBroker, kmsg.ConfigResourceTypeBrokerLogger:
		for id, node := range img.Brokers {
			if node.Serves() {
				names = append(names, strconv.Itoa(int(id)))
			}
		}
	case kmsg.ConfigResourceTypeGroupConfig, kmsg.ConfigResourceTypeClientMetrics:
		for resource := range img.ConfigsOfType(int8(kind)) {
			names = append(names, resource.Name)
		}
	}
	slices.Sort(names)
	return names
}
