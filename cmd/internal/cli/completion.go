package cli

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/config"
	"odradek/chaos/scenarios"
	"odradek/cmd/internal/cli/remote"
	"odradek/internal/admin/groups"
)

// completionTimeout bounds how long a shell waits for the cluster when it completes a command.
const completionTimeout = 2 * time.Second

// fixedValues lists the completions of flags that have a fixed set of values.
var fixedValues = map[string][]string{
	"output": {"text", "json"}, "input": {"text", "json"}, "compression-codec": {"none", "gzip", "snappy", "lz4", "zstd"}, "acks": {"all", "1", "0"},
	"isolation-level": {"read_uncommitted", "read_committed"}, "election-type": {"preferred", "unclean"}, "time": {"latest", "earliest", "max-timestamp"},
	"entity-type": {"topics", "brokers", "broker-loggers", "groups", "client-metrics", "users", "clients", "ips"}, "offset": {"earliest", "latest"},
	"scenario": scenarios.Names(),
	"type":     {"classic", "consumer", "share", "streams"}, "state": {"stable", "empty", "preparingrebalance", "completingrebalance", "dead"},
}

// clusterValues maps flags to functions that query the cluster for their completions.
var clusterValues = map[string]func(context.Context, *kgo.Client) []string{
	"topic": topicNames, "topic-list": topicNames, "group": groupIDs, "broker-list": brokerIDs, "broker-id": brokerIDs, "broker": brokerIDs, "broker-logger": brokerIDs,
	"allow-principal": principals, "deny-principal": principals, "principal": principals, "user": userNames, "transactional-id": transactionalIDs,
}

// entityValues maps each --entity-type to the function that completes --entity-name.
var entityValues = map[string]func(context.Context, *kgo.Client) []string{
	"topics": topicNames, "groups": groupIDs, "brokers": brokerIDs, "broker-loggers": brokerIDs, "users": userNames,
}

// addCompletions registers flag completions for all commands that connect to a cluster.
func addCompletions(command *cobra.Command) {
	for _, each := range command.Commands() {
		addCompletions(each)
	}
	flags := command.Flags()
	if flags.Lookup("bootstrap-server") == nil {
		return
	}
	if command.ValidArgsFunction == nil {
		command.ValidArgsFunction = cobra.NoFileCompletions
	}
	flags.VisitAll(func(f *pflag.Flag) {
		var complete cobra.CompletionFunc
		switch values := clusterValues[f.Name]; {
		case f.Name == "config" && f.Value.Type() == "stringArray", f.Name == "add-config", f.Name == "delete-config":
			complete = func(c *cobra.Command, _ []string, prefix string) ([]string, cobra.ShellCompDirective) {
				return completeConfig(settableKeys(c), prefix, f.Name != "delete-config")
			}
		case f.Name == "entity-name":
			complete = func(c *cobra.Command, _ []string, _ string) ([]string, cobra.ShellCompDirective) {
				return completeFromCluster(c, entityValues[lastEntityType(c)])
			}
		case values != nil:
			complete = func(c *cobra.Command, _ []string, _ string) ([]string, cobra.ShellCompDirective) {
				return completeFromCluster(c, values)
			}
		case fixedValues[f.Name] != nil:
			complete = cobra.FixedCompletions(fixedValues[f.Name], cobra.ShellCompDirectiveNoFileComp)
		default:
			return
		}
		if err := command.RegisterFlagCompletionFunc(f.Name, complete); err != nil {
			panic(err) // the flag has a completion already
		}
	})
}

// completeFromCluster queries the cluster for completions. It returns none if the cluster does not
// respond in time.
func completeFromCluster(command *cobra.Command, values func(context.Context, *kgo.Client) []string) ([]string, cobra.ShellCompDirective) {
	const directive = cobra.ShellCompDirectiveNoFileComp
	if values == nil {
		return nil, directive
	}
	seeds, err := command.Flags().GetStringSlice("bootstrap-server")
	if err != nil {
		return nil, directive
	}
	r, err := remote.FromFlags(command, seeds)
	if err != nil {
		return nil, directive
	}
	client, err := kgo.NewClient(r.Options()...)
	if err != nil {
		return nil, directive
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), completionTimeout)
	defer cancel()
	if client.Ping(ctx) != nil {
		return nil, directive
	}
	return values(ctx, client), directive
}

func topicNames(ctx context.Context, client *kgo.Client) []string {
	metadata, _ := kadm.NewClient(client).Metadata(ctx)
	return metadata.Topics.Names()
}

func groupIDs(ctx context.Context, client *kgo.Client) (ids []string) {
	listed, _ := groups.List(ctx, client)
	for _, g := range listed {
		ids = append(ids, g.Group)
	}
	return ids
}

func brokerIDs(ctx context.Context, client *kgo.Client) (ids []string) {
	brokers, _ := kadm.NewClient(client).ListBrokers(ctx)
	for _, id := range brokers.NodeIDs() {
		ids = append(ids, strconv.Itoa(int(id)))
	}
	return ids
}

func transactionalIDs(ctx context.Context, client *kgo.Client) (ids []string) {
	listed, _ := remote.ListTransactions(ctx, client, -1, nil)
	for _, t := range listed {
		ids = append(ids, t.TxnID)
	}
	return ids
}

func userNames(ctx context.Context, client *kgo.Client) (names []string) {
	users, _ := kadm.NewClient(client).DescribeUserSCRAMs(ctx)
	for name := range users {
		names = append(names, name)
	}
	return names
}

// principals returns the SCRAM users and the principals that appear in ACLs.
func principals(ctx context.Context, client *kgo.Client) (names []string) {
	for _, name := range userNames(ctx, client) {
		names = append(names, "User:"+name)
	}
	req := kmsg.NewPtrDescribeACLsRequest()
	req.ResourceType, req.ResourcePatternType = kmsg.ACLResourceTypeAny, kmsg.ACLResourcePatternTypeAny
	req.Operation, req.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
	if resp, err := req.RequestWith(ctx, client); err == nil {
		for _, resource := range resp.Resources {
			for _, acl := range resource.ACLs {
				names = append(names, acl.Principal)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// lastEntityType returns the last --entity-type on the command line so far. The next --entity-name
// refers to an entity of that type.
func lastEntityType(command *cobra.Command) string {
	types, err := command.Flags().GetStringArray("entity-type")
	if err != nil || len(types) == 0 {
		return ""
	}
	return types[len(types)-1]
}

// settableKeys returns the configuration keys that a command can set.
func settableKeys(command *cobra.Command) []*config.Key {
	kind := lastEntityType(command)
	for _, short := range []struct{ flag, kind string }{{"topic", "topics"}, {"broker", "brokers"}, {"broker-defaults", "brokers"}, {"group", "groups"}, {"client-metrics", "client-metrics"}} {
		if command.Flags().Changed(short.flag) {
			kind = short.kind
		}
	}
	scopes := map[string]config.Scope{"topics": config.ScopeTopic, "brokers": config.ScopeBroker, "groups": config.ScopeGroup, "client-metrics": config.ScopeClientMetrics}
	scope, known := scopes[kind]
	switch {
	case command.Name() == "topic":
		scope = config.ScopeTopic
	case slices.Contains([]string{"users", "clients", "ips"}, kind):
		return quotaKeys
	case !known:
		return nil
	}
	return slices.DeleteFunc(config.Keys(scope), func(k *config.Key) bool { return k.Internal || scope == config.ScopeBroker && !k.Dynamic })
}

// quotaKeys lists the quotas of users, client IDs and IP addresses.
var quotaKeys = []*config.Key{{Name: "producer_byte_rate"}, {Name: "consumer_byte_rate"}, {Name: "request_percentage"}, {Name: "controller_mutation_rate"}, {Name: "connection_creation_rate"}}

// completeConfig completes the last item in a list of KEY=VALUE pairs or, if withValues is false,
// of keys.
func completeConfig(keys []*config.Key, prefix string, withValues bool) (offered []string, _ cobra.ShellCompDirective) {
	before, last := prefix[:strings.LastIndexByte(prefix, ',')+1], prefix[strings.LastIndexByte(prefix, ',')+1:]
	name, _, atValue := strings.Cut(last, "=")
	for _, k := range keys {
		switch {
		case !withValues:
			offered = append(offered, before+k.Name)
		case !atValue:
			offered = append(offered, before+k.Name+"=")
		case k.Name == name:
			for _, value := range valuesOfKey(k) {
				offered = append(offered, before+name+"="+value)
			}
		}
	}
	if atValue || !withValues {
		return offered, cobra.ShellCompDirectiveNoFileComp
	}
	return offered, cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveNoSpace
}

// valuesOfKey returns the values of a boolean or enumerated key, and nil for other keys.
func valuesOfKey(k *config.Key) []string {
	words, isList := strings.CutPrefix(k.Rule.Text, "[")
	switch {
	case k.Type == config.Boolean:
		return []string{"true", "false"}
	case isList && !strings.Contains(words, "..."):
		return strings.Split(strings.TrimSuffix(words, "]"), ", ")
	}
	return nil
}
