package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/cmd/internal/cli/cmdutil"
	"odradek/cmd/internal/cli/remote"
)

// quotaType is an entity type that can have quotas, with its names on the command line, in the
// protocol and in the output.
type quotaType struct{ flag, kind, label string }

var quotaTypes = []quotaType{
	{"users", "user", "user-principal"}, {"clients", "client-id", "client-id"}, {"ips", "ip", "ip"},
}

// quotaPart is one component of a quota entity. A nil Name selects the default quota.
type quotaPart struct {
	Kind string
	Name *string
	Any  bool // in a query: match every name and the default
}

// entityNames holds the values of --entity-name and --entity-default in command-line order. Each
// belongs to the --entity-type at the same index.
type entityNames []*string

// nameFlag implements --entity-name, and defaultFlag implements --entity-default.
type nameFlag struct{ names *entityNames }

func (f nameFlag) Set(name string) error { *f.names = append(*f.names, &name); return nil }

func (f nameFlag) String() string { return "" }

func (f nameFlag) Type() string { return "string" }

type defaultFlag struct{ names *entityNames }

func (f defaultFlag) Set(text string) error {
	set, err := strconv.ParseBool(text)
	if set {
		*f.names = append(*f.names, nil)
	}
	return err
}

func (f defaultFlag) String() string { return "" }

func (f defaultFlag) Type() string { return "bool" }

// entityFlag implements shorthands such as --topic and --user-defaults, which set an entity type
// together with its name or default.
type entityFlag struct {
	options   *configOptions
	kind      string
	isDefault bool
}

func (f entityFlag) Set(name string) error {
	if f.isDefault {
		f.options.names = append(f.options.names, nil)
	} else {
		f.options.names = append(f.options.names, &name)
	}
	f.options.entityTypes = append(f.options.entityTypes, f.kind)
	return nil
}

func (f entityFlag) String() string { return "" }

func (f entityFlag) Type() string {
	if f.isDefault {
		return "bool"
	}
	return "string"
}

// shortFlags adds kafka-configs' shorthand flags for each entity type.
func (o *configOptions) shortFlags(flags *pflag.FlagSet) {
	for _, each := range []struct{ flag, kind string }{
		{"topic", "topics"}, {"broker", "brokers"}, {"broker-logger", "broker-loggers"}, {"group", "groups"}, {"client-metrics", "client-metrics"},
		{"user", "users"}, {"client", "clients"}, {"ip", "ips"},
	} {
		flags.Var(entityFlag{o, each.kind, false}, each.flag, "short for --entity-type "+each.kind+" --entity-name")
		if slices.Contains([]string{"broker", "user", "client", "ip"}, each.flag) {
			flags.VarPF(entityFlag{o, each.kind, true}, each.flag+"-defaults", "", "short for --entity-type "+each.kind+" --entity-default").NoOptDefVal = "true"
		}
	}
}

// quotaParts returns the quota entity that the flags select, or nil if they select a configuration.
func (o configOptions) quotaParts() ([]quotaPart, error) {
	var parts []quotaPart
	for i, flag := range o.entityTypes {
		at := slices.IndexFunc(quotaTypes, func(t quotaType) bool { return t.flag == flag })
		switch {
		case at < 0 && len(parts) == 0:
			return nil, nil
		case at < 0:
			return nil, fmt.Errorf("--entity-type %s: only users and clients can be given together", flag)
		case o.describe && len(o.names) == 0:
			parts = append(parts, quotaPart{Kind: quotaTypes[at].kind, Any: true})
			continue
		case i >= len(o.names):
			return nil, fmt.Errorf("--entity-type %s needs --entity-name or --entity-default", flag)
		}
		parts = append(parts, quotaPart{Kind: quotaTypes[at].kind, Name: o.names[i]})
	}
	if len(o.names) > len(parts) {
		return nil, errors.New("each --entity-name or --entity-default needs its own --entity-type")
	}
	return parts, nil
}

func (o configOptions) runQuotas(command *cobra.Command, seeds []string, parts []quotaPart) error {
	client, err := remote.Connect(command, seeds)
	if err != nil {
		return err
	}
	defer client.Close()
	if user := o.scramOptions(parts); user != nil {
		user.dryRun = o.dryRun
		return user.run(command, client)
	}
	return remote.RetrierOf(command).Run(command, client, nil, func(out io.Writer) error {
		if o.alter {
			return o.changeQuotas(command.Context(), client, parts, out)
		}
		return o.showQuotas(command.Context(), client, parts, out)
	})
}

func (o configOptions) changeQuotas(ctx context.Context, client *kgo.Client, parts []quotaPart, out io.Writer) error {
	entry := kmsg.NewAlterClientQuotasRequestEntry()
	for _, part := range parts {
		one := kmsg.NewAlterClientQuotasRequestEntryEntity()
		one.Type, one.Name = part.Kind, part.Name
		entry.Entity = append(entry.Entity, one)
	}
	set, remove, err := o.parseChanges()
	if err != nil {
		return err
	}
	for _, pair := range set {
		op := kmsg.NewAlterClientQuotasRequestEntryOp()
		if op.Value, err = strconv.ParseFloat(pair[1], 64); err != nil {
			// The error message omits the value, because it may be a password.
			return fmt.Errorf("--add-config: the value of %s must be a number", pair[0])
		}
		op.Key = pair[0]
		entry.Ops = append(entry.Ops, op)
	}
	for _, key := range remove {
		op := kmsg.NewAlterClientQuotasRequestEntryOp()
		op.Key, op.Remove = key, true
		entry.Ops = append(entry.Ops, op)
	}
	req := kmsg.NewPtrAlterClientQuotasRequest()
	req.Entries, req.ValidateOnly = append(req.Entries, entry), o.dryRun.Enabled
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	if result := resp.Entries[0]; result.ErrorCode != 0 {
		return remote.WithMessage(kerr.ErrorForCode(result.ErrorCode), cmdutil.Deref(result.ErrorMessage))
	}
	return o.printAltered(out, quotaEntityName(parts), set, remove)
}

func (o configOptions) showQuotas(ctx context.Context, client *kgo.Client, parts []quotaPart, out io.Writer) error {
	const exactly, byDefault, every = 0, 1, 2
	req := kmsg.NewPtrDescribeClientQuotasRequest()
	req.Strict = true
	for _, part := range parts {
		component := kmsg.NewDescribeClientQuotasRequestComponent()
		component.EntityType, component.MatchType, component.Match = part.Kind, exactly, part.Name
		switch {
		case part.Any:
			component.MatchType = every
		case part.Name == nil:
			component.MatchType = byDefault
		}
		req.Components = append(req.Components, component)
	}
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	if resp.ErrorCode != 0 {
		return remote.WithMessage(kerr.ErrorForCode(resp.ErrorCode), cmdutil.Deref(resp.ErrorMessage))
	}
	if parts[0].Any {
		return o.showEachQuota(out, resp.Entries)
	}
	quotas := map[string]float64{}
	var values []kmsg.DescribeClientQuotasResponseEntryValue
	for _, entry := range resp.Entries {
		values = append(values, entry.Values...)
		maps.Copy(quotas, quotaValues(entry))
	}
	if o.output == "json" {
		return json.NewEncoder(out).Encode(quotas)
	}
	printQuotas(out, parts, values)
	return nil
}

// showEachQuota prints all quotas of an entity type, each with its entity.
func (o configOptions) showEachQuota(out io.Writer, entries []kmsg.DescribeClientQuotasResponseEntry) error {
	type quota struct {
		Entity map[string]*string `json:"entity"` // null: the default
		Quotas map[string]float64 `json:"quotas"`
	}
	quotas := []quota{}
	for _, entry := range entries {
		one := quota{map[string]*string{}, quotaValues(entry)}
		var parts []quotaPart
		for _, each := range entry.Entity {
			one.Entity[each.Type] = each.Name
			parts = append(parts, quotaPart{Kind: each.Type, Name: each.Name})
		}
		if quotas = append(quotas, one); o.output != "json" {
			printQuotas(out, parts, entry.Values)
		}
	}
	if o.output == "json" {
		return json.NewEncoder(out).Encode(quotas)
	}
	return nil
}

func quotaValues(entry kmsg.DescribeClientQuotasResponseEntry) map[string]float64 {
	values := map[string]float64{}
	for _, value := range entry.Values {
		values[value.Key] = value.Value
	}
	return values
}

func printQuotas(out io.Writer, parts []quotaPart, values []kmsg.DescribeClientQuotasResponseEntryValue) {
	var shown []string
	for _, value := range values {
		shown = append(shown, value.Key+"="+strconv.FormatFloat(value.Value, 'f', -1, 64))
	}
	fmt.Fprintf(out, "Quota configs for %s are %s\n", quotaEntityName(parts), strings.Join(shown, ", "))
}

// quotaEntityName formats a quota entity as kafka-configs does.
func quotaEntityName(parts []quotaPart) string {
	var words []string
	for _, part := range parts {
		for _, t := range quotaTypes {
			switch {
			case t.kind != part.Kind:
			case part.Name == nil:
				words = append(words, "the default "+t.label)
			default:
				words = append(words, fmt.Sprintf("%s '%s'", t.label, *part.Name))
			}
		}
	}
	return strings.Join(words, ", ")
}

// scramOptions supports changing a user's SCRAM credentials with `odradek config`, as kafka-configs
// allows. It translates such flags into the options of `odradek user`. It returns nil if the flags
// concern quotas instead.
func (o configOptions) scramOptions(parts []quotaPart) *userOptions {
	if !o.alter || o.addFile != "" || len(o.add)+len(o.remove) != 1 || len(parts) != 1 || parts[0].Kind != "user" || parts[0].Name == nil {
		return nil
	}
	change := slices.Concat(o.add, o.remove)[0]
	if first, _, _ := strings.Cut(strings.ReplaceAll(change, ",", "="), "="); scramMechanisms[strings.TrimSpace(first)] == 0 {
		return nil
	}
	if len(o.add) > 0 {
		return &userOptions{add: true, name: *parts[0].Name, credentials: change}
	}
	return &userOptions{remove: true, name: *parts[0].Name, mechanisms: strings.Split(change, ",")}
}
