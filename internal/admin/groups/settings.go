package groups

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/passing"
	"odradek/broker/base/quote"
	"odradek/broker/config"
	"odradek/broker/protocol/configrpc"
	"odradek/broker/protocol/errorcode"
	"odradek/broker/protocol/paging"
)

// Settings are the configuration keys that are set on a group, which need not exist.
type Settings struct {
	Values map[string]string
	// Owner is the value of config.DeadLetterOwner, if the cluster reports one.
	Owner string
	Err   error
}

// OwnerWarnings names the share groups that stop if one of the principals, such as User:ann, loses
// its permissions. It omits the groups whose settings can't be read.
func OwnerWarnings(ctx context.Context, client *kgo.Client, principals ...string) (warnings []string) {
	if len(principals) == 0 {
		return nil
	}
	// A node that is down must not delay the revocation of a permission.
	ctx, cancel := context.WithTimeout(ctx, adviceTimeout)
	defer cancel()
	ids, _ := Configurable(ctx, client)
	all, _ := ReadSettings(ctx, client, ids...)
	for _, id := range ids {
		var kind, name string
		if _, err := fmt.Sscanf(all[id].Owner, "%q %q", &kind, &name); err == nil && slices.Contains(principals, kind+":"+name) {
			warnings = append(warnings, fmt.Sprintf("Share group %s writes its dead letters with the permissions of %s:%s, and stops without them. "+
				"To take them over, run: odradek config alter --group %[1]s --add-config %[4]s=%[5]s",
				quote.Shell(id), kind, name, config.DeadLetterTopic, quote.Shell(all[id].Values[config.DeadLetterTopic])))
		}
	}
	return warnings
}

// Configurable returns the IDs of the groups that may have settings, sorted. If the user or the
// cluster can't list those, it returns the existing groups to which settings apply.
func Configurable(ctx context.Context, client *kgo.Client) (ids []string, err error) {
	req := kmsg.NewPtrListConfigResourcesRequest()
	req.ResourceTypes = []int8{int8(kmsg.ConfigResourceTypeGroupConfig)}
	resp, err := req.RequestWith(ctx, client)
	if err != nil && !passing.IsUnsupported(err) {
		return nil, err
	}
	if err == nil && resp.Version >= 1 && resp.ErrorCode == 0 {
		for _, resource := range resp.ConfigResources {
			ids = append(ids, resource.Name)
		}
		slices.Sort(ids)
		return ids, nil
	}
	listed, err := List(ctx, client)
	for _, g := range listed {
		if g.Type != "" && g.Type != "Classic" {
			ids = append(ids, g.Group)
		}
	}
	return ids, err
}

// ReadSettings returns the settings of groups by ID.
func ReadSettings(ctx context.Context, broker kmsg.Requestor, ids ...string) (map[string]Settings, error) {
	all, err := describeKeys(ctx, broker, ids)
	if err != nil {
		return nil, err
	}
	// The owner is described only if a request names it.
	withQueue := slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return all[id].Values[config.DeadLetterTopic] == "" })
	owners, err := describeKeys(ctx, broker, withQueue, config.DeadLetterOwner)
	for id, s := range owners {
		all[id] = Settings{all[id].Values, s.Values[config.DeadLetterOwner], s.Err}
	}
	return all, err
}

func describeKeys(ctx context.Context, broker kmsg.Requestor, ids []string, keys ...string) (map[string]Settings, error) {
	req, all := kmsg.NewPtrDescribeConfigsRequest(), map[string]Settings{}
	for _, id := range ids {
		req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: id, ConfigNames: keys})
		all[id] = Settings{Err: errNoResult}
	}
	resp, err := paging.DescribeConfigs(ctx, broker, req)
	for _, r := range resp.Resources {
		s := Settings{Values: map[string]string{}, Err: errorcode.Err(r.ErrorCode, r.ErrorMessage)}
		for _, key := range r.Configs {
			if key.Source == kmsg.ConfigSourceGroupConfig && key.Value != nil {
				s.Values[key.Name] = *key.Value
			}
		}
		all[r.ResourceName] = s
	}
	return all, err
}

// AlterSettings sets keys of a group, and resets those whose value is nil.
func AlterSettings(ctx context.Context, broker kmsg.Requestor, id string, changes map[string]*string, validateOnly bool) error {
	return configrpc.Alter(ctx, broker, kmsg.ConfigResourceTypeGroupConfig, id, changes, validateOnly)
}
