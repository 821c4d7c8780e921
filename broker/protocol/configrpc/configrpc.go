// Package configrpc changes the configuration of a single resource.
package configrpc

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/protocol/errorcode"
)

// Alter sets keys of a resource, and resets those whose value is nil. It makes all changes or none.
func Alter(ctx context.Context, broker kmsg.Requestor, kind kmsg.ConfigResourceType, name string, changes map[string]*string, validateOnly bool) error {
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kind, ResourceName: name}
	for _, key := range slices.Sorted(maps.Keys(changes)) {
		change := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Value: changes[key], Op: kmsg.IncrementalAlterConfigOpSet}
		if change.Value == nil {
			change.Op = kmsg.IncrementalAlterConfigOpDelete
		}
		resource.Configs = append(resource.Configs, change)
	}
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Resources, req.ValidateOnly = append(req.Resources, resource), validateOnly
	resp, err := req.RequestWith(ctx, broker)
	if err != nil || len(resp.Resources) == 0 {
		return cmp.Or(err, errors.New("the broker's response has no result"))
	}
	return errorcode.Err(resp.Resources[0].ErrorCode, resp.Resources[0].ErrorMessage)
}
