package operate

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/protocol/paging"
	"odradek/broker/wire"
)

// resource is a topic, a broker, or the defaults of all brokers.
type resource struct {
	kind kmsg.ConfigResourceType
	name string
}

var brokerDefaults = resource{kind: kmsg.ConfigResourceTypeBroker}

func topicResource(name string) resource { return resource{kmsg.ConfigResourceTypeTopic, name} }

func brokerResource(id int32) resource {
	return resource{kmsg.ConfigResourceTypeBroker, strconv.Itoa(int(id))}
}

func (r resource) String() string {
	switch {
	case r.kind == kmsg.ConfigResourceTypeTopic:
		return "topic " + r.name
	case r == brokerDefaults:
		return "all brokers"
	}
	return "broker " + r.name
}

// source returns the ConfigSource that DescribeConfigs reports for a value that is set on r itself
// instead of inherited.
func (r resource) source() kmsg.ConfigSource {
	switch {
	case r.kind == kmsg.ConfigResourceTypeTopic:
		return kmsg.ConfigSourceDynamicTopicConfig
	case r == brokerDefaults:
		return kmsg.ConfigSourceDynamicDefaultBrokerConfig
	}
	return kmsg.ConfigSourceDynamicBrokerConfig
}

// configs holds the described keys of a resource by name.
type configs map[string]kmsg.DescribeConfigsResponseResourceConfig

// own returns the value that is set on r itself, not inherited, or nil.
func (c configs) own(r resource, key string) *string {
	if c[key].Source != r.source() {
		return nil
	}
	return c[key].Value
}

// describeConfigs returns the given configuration keys of each resource. It omits deleted topics.
// It also omits resources that the user may not describe, because the user may not alter those
// either; see Plan.NeedsToPlan.
func describeConfigs(ctx context.Context, node kmsg.Requestor, resources []resource, keys ...string) (map[resource]configs, error) {
	req := kmsg.NewPtrDescribeConfigsRequest()
	for _, r := range resources {
		one := kmsg.NewDescribeConfigsRequestResource()
		one.ResourceType, one.ResourceName, one.ConfigNames = r.kind, r.name, keys
		req.Resources = append(req.Resources, one)
	}
	resp, err := paging.DescribeConfigs(ctx, node, req)
	if err != nil {
		return nil, err
	}
	described := map[resource]configs{}
	for _, r := range resp.Resources {
		switch err := withMessage(r.ErrorCode, r.ErrorMessage); {
		case errors.Is(err, kerr.UnknownTopicOrPartition), errors.Is(err, kerr.TopicAuthorizationFailed), errors.Is(err, kerr.ClusterAuthorizationFailed):
			continue
		case err != nil:
			return nil, err
		}
		values := configs{}
		for _, c := range r.Configs {
			values[c.Name] = c
		}
		described[resource{r.ResourceType, r.ResourceName}] = values
	}
	return described, nil
}

type configChange = kmsg.IncrementalAlterConfigsRequestResourceConfig

// assignment returns a change that sets a key, or deletes it if value is nil.
func assignment(key string, value *string) configChange {
	if value == nil {
		return configChange{Name: key, Op: kmsg.IncrementalAlterConfigOpDelete}
	}
	return configChange{Name: key, Op: kmsg.IncrementalAlterConfigOpSet, Value: value}
}

// alterConfigs changes keys of a resource atomically.
func alterConfigs(ctx context.Context, client kmsg.Requestor, r resource, changes ...configChange) error {
	for _, change := range changes {
		// A broker would close the connection, which looks like a failure that is worth a retry.
		if change.Value != nil && len(*change.Value) > wire.StringBytesMax {
			return fmt.Errorf("%s would be longer than %d bytes: %w", change.Name, wire.StringBytesMax, kerr.InvalidConfig)
		}
	}
	req, one := kmsg.NewPtrIncrementalAlterConfigsRequest(), kmsg.NewIncrementalAlterConfigsRequestResource()
	one.ResourceType, one.ResourceName, one.Configs = r.kind, r.name, changes
	req.Resources = append(req.Resources, one)
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	for _, each := range resp.Resources {
		err = errors.Join(err, withMessage(each.ErrorCode, each.ErrorMessage))
	}
	return err
}
