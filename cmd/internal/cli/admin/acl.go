package admin

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/acl"
	"odradek/cmd/internal/cli/cmdutil"
	"odradek/cmd/internal/cli/remote"
	"odradek/internal/admin/acls"
)

// aclOptions holds the flags of `odradek acl`, which mirror those of kafka-acls.
type aclOptions struct {
	add, remove, list              bool
	producer, consumer, idempotent bool
	force                          bool
	resources                      aclResources
	pattern                        string
	operations                     []string
	allow, deny                    aclSubjects
	principals                     []string
	output                         cmdutil.Format
	dryRun                         cmdutil.DryRun
}

// aclResources holds the selected resource names by type.
type aclResources struct {
	topics, groups, transactionalIDs, delegationTokens, users []string
	cluster                                                   bool
}

// aclSubjects holds principals and the hosts that they connect from. No hosts means any host.
type aclSubjects struct{ principals, hosts []string }

// aclActionFlags maps each flag to the flags that it needs. Without a principal, --remove would
// ignore an operation or a host, and remove all ACLs of the resource.
var aclActionFlags = map[string]string{
	"operation": "allow-principal deny-principal", "producer": "allow-principal", "consumer": "allow-principal",
	"allow-host": "allow-principal", "deny-host": "deny-principal", "dry-run": "add remove", "output": "list",
}

func aclCommand() *cobra.Command {
	var o aclOptions
	command := &cobra.Command{
		Use:   "acl",
		Short: "Add, remove and list ACLs",
		Example: "  odradek acl add --allow-principal User:alice --producer --topic orders\n" +
			"  odradek acl add --allow-principal User:bob --consumer --topic orders --group billing --allow-host 10.0.0.0/8\n" +
			"  odradek acl add --deny-principal User:eve --operation read --topic pay --resource-pattern-type prefixed\n" +
			"  odradek acl list --topic orders --resource-pattern-type match",
		Args: cmdutil.NoArgs,
	}
	seeds := remote.BootstrapFlags(command)
	flags := command.Flags()
	flags.BoolVar(&o.add, "add", false, "add ACLs")
	flags.BoolVar(&o.remove, "remove", false, "remove ACLs; without principals, all ACLs of the resources")
	flags.BoolVar(&o.list, "list", false, "list the ACLs of the resources, or all")
	flags.StringArrayVar(&o.resources.topics, "topic", nil, "topic; * for all")
	flags.StringArrayVar(&o.resources.groups, "group", nil, "group; * for all")
	flags.StringArrayVar(&o.resources.transactionalIDs, "transactional-id", nil, "transactional ID; * for all")
	flags.StringArrayVar(&o.resources.delegationTokens, "delegation-token", nil, "delegation token; * for all")
	flags.StringArrayVar(&o.resources.users, "user-principal", nil, "user whose delegation tokens others may create or describe")
	flags.BoolVar(&o.resources.cluster, "cluster", false, "select the cluster resource")
	flags.StringVar(&o.pattern, "resource-pattern-type", "literal", "how names match: literal or prefixed; --list and --remove also accept any and match")
	flags.StringArrayVar(&o.operations, "operation", nil, "operation: read, write, create, delete, alter, describe, … (default all)")
	flags.StringArrayVar(&o.allow.principals, "allow-principal", nil, "principal to allow, such as User:alice; User:* for everyone")
	flags.StringArrayVar(&o.deny.principals, "deny-principal", nil, "principal to deny; a denial overrides any ACL that allows")
	flags.StringArrayVar(&o.allow.hosts, "allow-host", nil, "address, or range such as 10.0.0.0/8, from which --allow-principal is allowed (default *)")
	flags.StringArrayVar(&o.deny.hosts, "deny-host", nil, "address, or range, from which --deny-principal is denied (default *)")
	flags.StringArrayVar(&o.principals, "principal", nil, "list only the ACLs of this principal")
	flags.BoolVar(&o.producer, "producer", false, "select the operations that a producer needs on --topic and --transactional-id")
	flags.BoolVar(&o.consumer, "consumer", false, "select the operations that a consumer needs on --topic and --group")
	flags.BoolVar(&o.idempotent, "idempotent", false, "with --producer: also allow idempotent writes on the cluster")
	flags.BoolVar(&o.force, "yes", false, "do not prompt before removing all ACLs of a resource; also --force")
	cmdutil.Alias(flags, map[string]string{"force": "yes"})
	o.dryRun.AddFlag(flags)
	cmdutil.OutputFlag(flags, &o.output)
	flags.Lookup("output").Usage = "output format of --list: text or json"
	command.MarkFlagsMutuallyExclusive("add", "remove", "list")
	command.MarkFlagsOneRequired("add", "remove", "list")
	command.RunE = func(command *cobra.Command, _ []string) error {
		harmless := cmdutil.IfReading(command, "operation", "producer", "consumer", "allow-host", "deny-host")
		if err := cmp.Or(o.check(), cmdutil.CheckActionFlags(command, aclActionFlags, harmless...)); err != nil {
			return err
		}
		wanted, err := o.creations(command.ErrOrStderr())
		if err != nil {
			return err
		}
		client, err := remote.Connect(command, *seeds)
		if err != nil {
			return err
		}
		defer client.Close()
		return o.run(command, client, wanted)
	}
	return command
}

func (o *aclOptions) run(command *cobra.Command, client *kgo.Client, wanted []acls.Binding) error {
	ctx, retrier, filters := command.Context(), remote.RetrierOf(command), acls.Filters(wanted)
	if !o.hasSubjects() {
		filters = o.filters(wanted, command.Flags().Changed("resource-pattern-type"))
	}
	if o.add {
		if err := cmp.Or(acls.CheckDeniedNames(wanted...), acls.CheckDenials(ctx, client, o.deny.principals)); err != nil {
			return err
		}
	}
	if o.remove {
		matching, err := describeACLs(ctx, client, filters) // The removal reports its own failure.
		warnOfQueues(command, client, acls.TopicGrantees(matching)...)
		switch {
		case o.dryRun.Enabled && err != nil:
			return err
		case o.dryRun.Enabled:
			return o.dryRun.Print(command.OutOrStdout(), cmdutil.Each("remove %v", matching)...)
		case !o.hasSubjects() && !o.force && !confirmRemoval(command.InOrStdin(), command.OutOrStdout(), filters):
			fmt.Fprintln(command.ErrOrStderr(), "odradek: nothing was removed; --yes confirms without asking")
			return nil
		}
	}
	if o.dryRun.Enabled {
		return o.dryRun.Print(command.OutOrStdout(), cmdutil.Each("add %v", wanted)...)
	}
	err := retrier.Run(command, client, nil, func(out io.Writer) error {
		switch {
		case o.add:
			return addACLs(ctx, client, out, wanted)
		case o.remove:
			return removeACLs(ctx, client, out, filters)
		}
		return o.listACLs(ctx, client, out, filters)
	})
	if err == nil && !o.list {
		retrier.AwaitPropagation(ctx, client, hasACLs(filters, o.add))
	}
	return err
}

func (o *aclOptions) hasSubjects() bool { return len(o.allow.principals)+len(o.deny.principals) > 0 }

// check rejects incompatible flags, and values that would create ACLs that never match.
func (o *aclOptions) check() error {
	convenient := o.producer || o.consumer
	r := &o.resources
	switch {
	case o.add && !o.hasSubjects():
		return errors.New("--add needs --allow-principal or --deny-principal")
	case convenient && len(o.operations)+len(o.deny.principals) > 0:
		return errors.New("--producer and --consumer cannot be combined with --operation or --deny-principal")
	case o.idempotent && !o.producer:
		return errors.New("--idempotent needs --producer")
	case o.producer && len(r.topics)+len(r.transactionalIDs) == 0:
		return errors.New("--producer needs --topic or --transactional-id")
	case o.consumer && (len(r.topics) == 0 || len(r.groups) == 0):
		return errors.New("--consumer needs --topic and --group")
	case convenient && o.add && r.cluster && !o.idempotent:
		return errors.New("--producer and --consumer do not apply to --cluster; use a separate command with --operation")
	case len(o.principals) > 0 && !o.list:
		return errors.New("--principal needs --list")
	case o.list && o.hasSubjects():
		return errors.New("--list filters by --principal, not by --allow-principal or --deny-principal")
	case !o.list && !r.cluster && len(r.topics)+len(r.groups)+len(r.transactionalIDs)+len(r.delegationTokens)+len(r.users) == 0:
		return errors.New("no resource given: use --topic, --group, --transactional-id, --delegation-token, --user-principal or --cluster")
	}
	for _, text := range slices.Concat(o.allow.principals, o.deny.principals, o.principals) {
		if _, ok := acl.ParsePrincipal(text); !ok {
			return fmt.Errorf("principal must be TYPE:NAME, such as User:alice, got %q", text)
		}
	}
	for _, text := range slices.Concat(o.allow.hosts, o.deny.hosts) {
		if _, ok := acl.ParseHost(text); !ok && text != "*" {
			return fmt.Errorf("host must be an IP address, a range such as 10.0.0.0/8, or *, got %q", text)
		}
	}
	return nil
}

// aclTarget is a resource together with the operations that its ACLs cover.
type aclTarget struct {
	kind       kmsg.ACLResourceType
	pattern    kmsg.ACLResourcePatternType
	name       string
	operations []kmsg.ACLOperation
}

// targets returns the resources that the flags select.
func (o *aclOptions) targets() (all []aclTarget, err error) {
	pattern, err := kmsg.ParseACLResourcePatternType(o.pattern)
	if err != nil || o.add && pattern < kmsg.ACLResourcePatternTypeLiteral {
		return nil, fmt.Errorf("--resource-pattern-type must be literal or prefixed (or any or match with --list and --remove), got %q", o.pattern)
	}
	operations := []kmsg.ACLOperation{kmsg.ACLOperationAll}
	for i, text := range o.operations {
		operation, err := kmsg.ParseACLOperation(text)
		if err != nil || operation == kmsg.ACLOperationAny {
			return nil, fmt.Errorf("invalid --operation %q: must be one of %s", text, strings.ToLower(strings.Join(kmsg.ACLOperationStrings()[1:], ", ")))
		}
		operations = append(operations[:i], operation)
	}
	for _, each := range []struct {
		kind               kmsg.ACLResourceType
		names              []string
		producer, consumer []kmsg.ACLOperation
	}{
		{kmsg.ACLResourceTypeTopic, o.resources.topics,
			[]kmsg.ACLOperation{kmsg.ACLOperationWrite, kmsg.ACLOperationDescribe, kmsg.ACLOperationCreate}, []kmsg.ACLOperation{kmsg.ACLOperationRead, kmsg.ACLOperationDescribe}},
		{kmsg.ACLResourceTypeGroup, o.resources.groups, nil, []kmsg.ACLOperation{kmsg.ACLOperationRead}},
		{kmsg.ACLResourceTypeTransactionalId, o.resources.transactionalIDs, []kmsg.ACLOperation{kmsg.ACLOperationWrite, kmsg.ACLOperationDescribe}, nil},
		{kmsg.ACLResourceTypeDelegationToken, o.resources.delegationTokens, nil, nil},
		{kmsg.ACLResourceTypeUser, o.resources.users, nil, nil},
	} {
		own := operations
		if o.producer || o.consumer {
			own = nil
			if o.producer {
				own = append(own, each.producer...)
			}
			for _, operation := range each.consumer {
				if o.consumer && !slices.Contains(own, operation) {
					own = append(own, operation)
				}
			}
		}
		for _, name := range each.names {
			all = append(all, aclTarget{each.kind, pattern, name, own})
		}
	}
	switch cluster := (aclTarget{kmsg.ACLResourceTypeCluster, kmsg.ACLResourcePatternTypeLiteral, acls.ClusterName, operations}); {
	case o.idempotent:
		cluster.operations = []kmsg.ACLOperation{kmsg.ACLOperationIdempotentWrite}
		all = append(all, cluster)
	case o.resources.cluster:
		all = append(all, cluster)
	}
	return all, nil
}

// creations returns the ACLs that the flags describe. Without principals, it returns one entry per
// resource, in which only the resource fields are set.
func (o *aclOptions) creations(warnings io.Writer) (all []acls.Binding, err error) {
	targets, err := o.targets()
	for _, target := range targets {
		if len(target.operations) == 0 {
			fmt.Fprintf(warnings, "odradek: warning: the role has no operation on %s %s, which is skipped\n", strings.ToLower(target.kind.String()), target.name)
		}
		one := acls.Binding{ResourceType: target.kind, PatternType: target.pattern, ResourceName: target.name}
		if !o.hasSubjects() {
			all = append(all, one)
			continue
		}
		for permission, subjects := range map[kmsg.ACLPermissionType]aclSubjects{kmsg.ACLPermissionTypeAllow: o.allow, kmsg.ACLPermissionTypeDeny: o.deny} {
			hosts := subjects.hosts
			if len(hosts) == 0 {
				hosts = []string{"*"}
			}
			for _, one.Principal = range subjects.principals {
				for _, one.Host = range hosts {
					for _, one.Operation = range target.operations {
						one.Permission = permission
						all = append(all, one)
					}
				}
			}
		}
	}
	return all, err
}

// filters returns filters that match every ACL of the given resources, or of all resources if none
// is given. With --principal, they match only the ACLs of those principals.
func (o *aclOptions) filters(resources []acls.Binding, patternIsSet bool) (all []kmsg.DeleteACLsRequestFilter) {
	matchAll := acls.MatchAll()
	if len(resources) == 0 {
		if patternIsSet {
			matchAll.ResourcePatternType, _ = kmsg.ParseACLResourcePatternType(o.pattern) // targets has validated it.
		}
		all = append(all, matchAll)
	}
	for i := range resources {
		one := matchAll
		one.ResourceType, one.ResourcePatternType, one.ResourceName = resources[i].ResourceType, resources[i].PatternType, &resources[i].ResourceName
		all = append(all, one)
	}
	if len(o.principals) == 0 {
		return all
	}
	var ofPrincipals []kmsg.DeleteACLsRequestFilter
	for _, filter := range all {
		for i := range o.principals {
			filter.Principal = &o.principals[i]
			ofPrincipals = append(ofPrincipals, filter)
		}
	}
	return ofPrincipals
}

func addACLs(ctx context.Context, client *kgo.Client, out io.Writer, wanted []acls.Binding) error {
	added, err := acls.Create(ctx, client, wanted)
	for _, binding := range added {
		fmt.Fprintln(out, "added", binding)
	}
	return err
}

func removeACLs(ctx context.Context, client *kgo.Client, out io.Writer, filters []kmsg.DeleteACLsRequestFilter) error {
	removed, err := acls.Delete(ctx, client, filters)
	for _, binding := range removed {
		fmt.Fprintln(out, "removed", binding)
	}
	if err == nil && len(removed) == 0 {
		fmt.Fprintln(out, "no such ACL")
	}
	return err
}

func describeACLs(ctx context.Context, client *kgo.Client, filters []kmsg.DeleteACLsRequestFilter) ([]acls.Binding, error) {
	all := []acls.Binding{}
	for _, f := range filters {
		found, err := acls.Describe(ctx, client, f)
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}
	return all, nil
}

func (o *aclOptions) listACLs(ctx context.Context, client *kgo.Client, out io.Writer, filters []kmsg.DeleteACLsRequestFilter) error {
	all, err := describeACLs(ctx, client, filters)
	if err != nil {
		return err
	}
	if o.output == "json" {
		return json.NewEncoder(out).Encode(all)
	}
	for _, binding := range all {
		fmt.Fprintln(out, binding)
	}
	return nil
}

// hasACLs returns a function that checks whether a broker has applied an ACL change. If wanted is
// true, every filter must match an ACL. If it is false, no filter may match.
func hasACLs(filters []kmsg.DeleteACLsRequestFilter, wanted bool) remote.ChangeCheck {
	return func(ctx context.Context, broker kmsg.Requestor) (bool, error) {
		for _, f := range filters {
			if found, err := acls.Describe(ctx, broker, f); err != nil || len(found) > 0 != wanted {
				return false, err
			}
		}
		return true, nil
	}
}

// confirmRemoval asks the user to confirm the removal of all ACLs of the filters' resources.
func confirmRemoval(in io.Reader, out io.Writer, filters []kmsg.DeleteACLsRequestFilter) bool {
	for _, f := range filters {
		fmt.Fprintf(out, "Remove all ACLs of %s %s? (y/n) ", strings.ToLower(f.ResourceType.String()), cmdutil.Deref(f.ResourceName))
	}
	reply, _ := bufio.NewReader(in).ReadString('\n')
	return strings.TrimSpace(strings.ToLower(reply)) == "y"
}
