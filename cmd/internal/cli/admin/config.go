package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/config"
	"odradek/cmd/internal/cli/cmdutil"
	"odradek/cmd/internal/cli/remote"
	"odradek/internal/admin/retention"
	"odradek/internal/mirror"
)

// configOptions holds the flags of `odradek config`, which mirror those of kafka-configs.
type configOptions struct {
	describe, alter, all bool
	entityTypes          []string
	names                entityNames
	entityType           string // the single entity type; unused for quotas
	entityName           string
	entityDefault        bool
	add, remove          []string
	addFile              string
	output               cmdutil.Format
	dryRun               cmdutil.DryRun
}

// configEntities maps values of --entity-type to configuration resource types.
var configEntities = map[string]kmsg.ConfigResourceType{
	"topics": kmsg.ConfigResourceTypeTopic, "brokers": kmsg.ConfigResourceTypeBroker, "groups": kmsg.ConfigResourceTypeGroupConfig,
	"client-metrics": kmsg.ConfigResourceTypeClientMetrics, "broker-loggers": kmsg.ConfigResourceTypeBrokerLogger,
}

// configActionFlags maps each flag to the actions that accept it.
var configActionFlags = map[string]string{"add-config": "alter", "add-config-file": "alter", "delete-config": "alter", "all": "describe", "dry-run": "alter", "output": "describe"}

func configCommand() *cobra.Command {
	var o configOptions
	command := &cobra.Command{
		Use:   "config",
		Short: "Describe and alter the configuration of topics, brokers, groups and client metrics subscriptions, and quotas",
		Example: "  odradek config describe --entity-type topics --entity-name T --all\n" +
			"  odradek config alter --entity-type topics --entity-name T --add-config retention.ms=60000,cleanup.policy=[compact,delete]\n" +
			"  odradek config alter --entity-type brokers --entity-default --add-config min.insync.replicas=2\n" +
			"  odradek config alter --entity-type users --entity-name U --entity-type clients --entity-default --add-config producer_byte_rate=1048576",
		Args: cmdutil.NoArgs,
	}
	seeds := remote.BootstrapFlags(command)
	flags := command.Flags()
	flags.BoolVar(&o.describe, "describe", false, "show the configuration")
	flags.BoolVar(&o.alter, "alter", false, "change the configuration")
	flags.BoolVar(&o.all, "all", false, "also show keys that were not set")
	flags.StringArrayVar(&o.entityTypes, "entity-type", nil, "type of entity: topics, brokers, broker-loggers, groups or client-metrics; for quotas, users, clients (or both) or ips")
	flags.Var(nameFlag{&o.names}, "entity-name", "name or ID of the entity; without it, --describe shows all entities of the type")
	flags.VarPF(defaultFlag{&o.names}, "entity-default", "", "select the default for all brokers, users, client IDs or IP addresses").NoOptDefVal = "true"
	o.shortFlags(flags)
	flags.StringArrayVar(&o.add, "add-config", nil, "keys to set, KEY=VALUE,…; put a value that contains commas in [ ]")
	flags.StringVar(&o.addFile, "add-config-file", "", "properties file with keys to set")
	flags.StringArrayVar(&o.remove, "delete-config", nil, "keys to reset to their defaults, KEY,…")
	o.dryRun.AddFlag(flags)
	cmdutil.OutputFlag(flags, &o.output)
	command.MarkFlagsMutuallyExclusive("describe", "alter")
	command.MarkFlagsOneRequired("describe", "alter")
	command.RunE = func(command *cobra.Command, _ []string) error {
		harmless := append(cmdutil.IfReading(command, "add-config", "add-config-file", "delete-config"), "all")
		if err := cmdutil.CheckActionFlags(command, configActionFlags, harmless...); err != nil {
			return err
		}
		if o.alter && len(o.add)+len(o.remove) == 0 && o.addFile == "" {
			return errors.New("--alter needs --add-config or --delete-config (or --add-config-file)")
		}
		if parts, err := o.quotaParts(); err != nil || parts != nil {
			if err != nil {
				return err
			}
			return o.runQuotas(command, *seeds, parts)
		}
		kind, err := o.resolveEntity()
		if err != nil {
			return err
		}
		set, remove, err := o.parseChanges()
		if err != nil {
			return err
		}
		client, err := remote.Connect(command, *seeds)
		if err != nil {
			return err
		}
		defer client.Close()
		var topics []string
		if kind == kmsg.ConfigResourceTypeTopic {
			topics = cmdutil.ListOf(o.entityName)
		}
		return remote.RetrierOf(command).Run(command, client, topics, func(out io.Writer) error {
			switch {
			case o.alter:
				return o.applyChanges(command.Context(), client, kind, set, remove, out)
			case len(o.names) == 0:
				return o.showAll(command.Context(), client, kind, out)
			}
			return o.show(command.Context(), client, kind, out)
		})
	}
	return command
}

// resolveEntity determines the entity that the flags select and returns its resource type. Unlike a
// quota, a configuration belongs to a single entity.
func (o *configOptions) resolveEntity() (kmsg.ConfigResourceType, error) {
	o.entityType = strings.Join(o.entityTypes, ",")
	kind, ok := configEntities[o.entityType]
	switch {
	case !ok:
		return 0, fmt.Errorf("--entity-type must be topics, brokers, broker-loggers, groups, client-metrics, users, clients or ips, got %q", o.entityType)
	case len(o.names) > 1:
		return 0, errors.New("--entity-name or --entity-default may be given only once")
	case len(o.names) == 0 && (o.alter || kind == kmsg.ConfigResourceTypeBrokerLogger):
		return 0, errors.New("--entity-name is required")
	case len(o.names) == 0:
		return kind, nil
	case o.names[0] == nil && o.entityType != "brokers":
		return 0, errors.New("--entity-default needs --entity-type brokers, users, clients or ips")
	}
	o.entityDefault, o.entityName = o.names[0] == nil, cmdutil.Deref(o.names[0])
	return kind, nil
}

// parseChanges returns the keys to set and the keys to reset.
func (o configOptions) parseChanges() (set [][2]string, remove []string, err error) {
	for _, text := range o.add {
		pairs, err := splitConfigs(text)
		if err != nil {
			return nil, nil, err
		}
		set = append(set, pairs...)
	}
	if o.addFile != "" {
		properties, err := cmdutil.ReadProperties(o.addFile)
		if err == nil {
			err = config.CheckContinuations(properties)
		}
		if err != nil {
			return nil, nil, fmt.Errorf("--add-config-file: %w", err)
		}
		for _, p := range properties {
			set = append(set, [2]string{p.Key, p.Value})
		}
	}
	for _, text := range o.remove {
		for key := range strings.SplitSeq(text, ",") {
			remove = append(remove, strings.TrimSpace(key))
		}
	}
	if o.alter && len(set)+len(remove) == 0 {
		return nil, nil, errors.New("--add-config must be KEY=VALUE")
	}
	return set, remove, nil
}

// applyChanges sets and resets keys with IncrementalAlterConfigs.
func (o configOptions) applyChanges(ctx context.Context, client *kgo.Client, kind kmsg.ConfigResourceType, set [][2]string, remove []string, out io.Writer) error {
	if err := o.checkKeysExist(ctx, client, kind, remove); err != nil {
		return err
	}
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	resource := kmsg.NewIncrementalAlterConfigsRequestResource()
	resource.ResourceType, resource.ResourceName = kind, o.entityName
	for _, pair := range set {
		c := kmsg.NewIncrementalAlterConfigsRequestResourceConfig()
		c.Name, c.Value, c.Op = pair[0], &pair[1], kmsg.IncrementalAlterConfigOpSet
		resource.Configs = append(resource.Configs, c)
	}
	for _, key := range remove {
		c := kmsg.NewIncrementalAlterConfigsRequestResourceConfig()
		c.Name, c.Op = key, kmsg.IncrementalAlterConfigOpDelete
		resource.Configs = append(resource.Configs, c)
	}
	if err := checkMirror(ctx, client, resource, out); err != nil {
		return err
	}
	values := map[string]*string{}
	for _, c := range resource.Configs {
		values[c.Name] = c.Value
	}
	warnings := retention.Preview(ctx, client, kind, o.entityName, values)
	req.Resources, req.ValidateOnly = append(req.Resources, resource), o.dryRun.Enabled
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	if result := resp.Resources[0]; result.ErrorCode != 0 {
		return o.entityError(result.ErrorCode, result.ErrorMessage)
	}
	for _, pair := range set {
		if kind == kmsg.ConfigResourceTypeBroker && config.IsCustom(pair[0]) {
			fmt.Fprintf(out, "Warning: %s is not a known key. It is stored, but has no effect on odradek.\n", pair[0])
		}
	}
	for _, warning := range warnings {
		fmt.Fprintln(out, "Warning:", warning)
	}
	return o.printAltered(out, o.entity(), set, remove)
}

// printAltered omits the values, because they may be secrets.
func (o configOptions) printAltered(out io.Writer, entity string, set [][2]string, remove []string) error {
	if !o.dryRun.Enabled {
		_, err := fmt.Fprintf(out, "Completed updating config for %s.\n", entity)
		return err
	}
	var changes []string
	for _, pair := range set {
		changes = append(changes, "set "+pair[0]+" of "+entity)
	}
	for _, key := range remove {
		changes = append(changes, "reset "+key+" of "+entity)
	}
	return o.dryRun.Print(out, changes...)
}

// checkMirror rejects changes to a topic that a running mirror would revert, and warns of those that
// a later one would.
func checkMirror(ctx context.Context, client *kgo.Client, resource kmsg.IncrementalAlterConfigsRequestResource, out io.Writer) error {
	if resource.ResourceType != kmsg.ConfigResourceTypeTopic {
		return nil
	}
	var changes []kadm.AlterConfig
	for _, c := range resource.Configs {
		changes = append(changes, kadm.AlterConfig{Name: c.Name, Value: c.Value})
	}
	warning, err := mirror.CheckChanges(ctx, client, resource.ResourceName, changes)
	if warning != "" {
		fmt.Fprintln(out, "Warning:", warning)
	}
	return err
}

// checkKeysExist rejects keys that the entity does not have, because brokers silently accept a
// reset of an unknown key. It skips the check for the cluster-wide broker default
// (--entity-default), for which brokers provide no list of keys.
func (o configOptions) checkKeysExist(ctx context.Context, client *kgo.Client, kind kmsg.ConfigResourceType, keys []string) error {
	if o.entityDefault || len(keys) == 0 {
		return nil
	}
	configs, err := o.fetchConfigs(ctx, client, kind)
	if err != nil {
		return err
	}
	for _, key := range keys {
		if !slices.ContainsFunc(configs, func(c kmsg.DescribeConfigsResponseResourceConfig) bool { return c.Name == key }) {
			return fmt.Errorf("%s has no key %q", o.entity(), key)
		}
	}
	return nil
}

// entityError converts an error code of a response to an error that names the entity.
func (o configOptions) entityError(code int16, message *string) error {
	return fmt.Errorf("%s: %w", o.entity(), remote.WithMessage(kerr.ErrorForCode(code), cmdutil.Deref(message)))
}

func (o configOptions) entity() string {
	if o.entityDefault {
		return "all brokers"
	}
	return strings.TrimSuffix(o.entityType, "s") + " " + o.entityName
}

// splitConfigs parses KEY=VALUE,… as kafka-configs does: a value in brackets may contain commas.
func splitConfigs(list string) (pairs [][2]string, err error) {
	var items []config.Property
	for list != "" {
		key, rest, ok := strings.Cut(list, "=")
		if !ok {
			return nil, fmt.Errorf("--add-config, item %d: must be KEY=VALUE; write a value that contains commas as [VALUE]", len(pairs)+1)
		}
		value := rest
		if strings.HasPrefix(rest, "[") {
			inside, behind, closed := strings.Cut(rest[1:], "]")
			if !closed {
				return nil, fmt.Errorf("--add-config: the value of %s has no closing ]", key)
			}
			value, list = inside, strings.TrimPrefix(behind, ",")
		} else {
			value, list, _ = strings.Cut(rest, ",")
		}
		pairs = append(pairs, [2]string{strings.TrimSpace(key), strings.TrimSpace(value)})
		items = append(items, config.Property{Key: strings.TrimSpace(key), Origin: fmt.Sprint("--add-config, item ", len(pairs))})
	}
	return pairs, config.CheckContinuations(items)
}

// describeConfigs returns the configurations of entities by name, including keys that are not set.
// The caller must check each entity's error code.
func describeConfigs(ctx context.Context, client *kgo.Client, kind kmsg.ConfigResourceType, names ...string) (map[string]kmsg.DescribeConfigsResponseResource, error) {
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.IncludeSynonyms = true
	for _, name := range names {
		resource := kmsg.NewDescribeConfigsRequestResource()
		resource.ResourceType, resource.ResourceName = kind, name
		req.Resources = append(req.Resources, resource)
	}
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return nil, err
	}
	found := map[string]kmsg.DescribeConfigsResponseResource{}
	for _, resource := range resp.Resources {
		found[resource.ResourceName] = resource
	}
	return found, nil
}

// fetchConfigs returns all keys of the entity, including those that are not set.
func (o configOptions) fetchConfigs(ctx context.Context, client *kgo.Client, kind kmsg.ConfigResourceType) ([]kmsg.DescribeConfigsResponseResourceConfig, error) {
	found, err := describeConfigs(ctx, client, kind, o.entityName)
	if err != nil {
		return nil, err
	}
	resource := found[o.entityName]
	if resource.ErrorCode != 0 {
		return nil, o.entityError(resource.ErrorCode, resource.ErrorMessage)
	}
	return resource.Configs, nil
}

func (o configOptions) show(ctx context.Context, client *kgo.Client, kind kmsg.ConfigResourceType, out io.Writer) error {
	configs, err := o.fetchConfigs(ctx, client, kind)
	if err != nil {
		return err
	}
	if o.output == "json" {
		return json.NewEncoder(out).Encode(configEntries(o.visible(kind, configs)))
	}
	o.print(out, o.visible(kind, configs))
	return nil
}

// showAll describes every entity of a type. The JSON output is an object keyed by name.
func (o configOptions) showAll(ctx context.Context, client *kgo.Client, kind kmsg.ConfigResourceType, out io.Writer) error {
	names, err := listEntities(ctx, kadm.NewClient(client), kind)
	if err != nil {
		return err
	}
	found, all := map[string]kmsg.DescribeConfigsResponseResource{}, map[string][]configEntry{}
	if len(names) > 0 {
		if found, err = describeConfigs(ctx, client, kind, names...); err != nil {
			return err
		}
	}
	for _, name := range names {
		o.entityName, o.entityDefault = name, name == ""
		if resource := found[name]; resource.ErrorCode != 0 {
			return o.entityError(resource.ErrorCode, resource.ErrorMessage)
		}
		configs := o.visible(kind, found[name].Configs)
		if all[name] = configEntries(configs); o.output != "json" {
			o.print(out, configs)
		}
	}
	if o.output == "json" {
		return json.NewEncoder(out).Encode(all)
	}
	return nil
}

// listEntities returns the names of all entities of a resource type. For brokers, the list includes
// an empty name, which stands for the cluster-wide default.
func listEntities(ctx context.Context, admin *kadm.Client, kind kmsg.ConfigResourceType) ([]string, error) {
	switch kind {
	case kmsg.ConfigResourceTypeTopic:
		metadata, err := admin.Metadata(ctx)
		return metadata.Topics.Names(), err
	case kmsg.ConfigResourceTypeBroker:
		brokers, err := admin.ListBrokers(ctx)
		names := []string{""}
		for _, id := range brokers.NodeIDs() {
			names = append(names, strconv.Itoa(int(id)))
		}
		return names, err
	}
	listed, err := admin.ListConfigResources(ctx, kadm.ConfigResourceType(kind))
	var names []string
	for _, resource := range listed.Sorted() {
		names = append(names, resource.Name)
	}
	return names, errors.Join(err, listed.Err)
}

// visible returns the keys that are set on the entity itself, or all keys with --all.
func (o configOptions) visible(kind kmsg.ConfigResourceType, configs []kmsg.DescribeConfigsResponseResourceConfig) []kmsg.DescribeConfigsResponseResourceConfig {
	var shown []kmsg.DescribeConfigsResponseResourceConfig
	for _, c := range configs {
		set := c.Source != kmsg.ConfigSourceDefaultConfig && c.Source != kmsg.ConfigSourceStaticBrokerConfig
		if kind == kmsg.ConfigResourceTypeTopic {
			// A value that the topic inherits from the brokers does not count as set.
			set = c.Source == kmsg.ConfigSourceDynamicTopicConfig
		}
		if o.all || set {
			shown = append(shown, c)
		}
	}
	return shown
}

// configEntry is one key in the JSON output.
type configEntry struct {
	Name      string  `json:"name"`
	Value     *string `json:"value"`
	Source    string  `json:"source"`
	ReadOnly  bool    `json:"read_only"`
	Sensitive bool    `json:"sensitive"`
}

func configEntries(configs []kmsg.DescribeConfigsResponseResourceConfig) []configEntry {
	entries := []configEntry{}
	for _, c := range configs {
		entries = append(entries, configEntry{c.Name, c.Value, c.Source.String(), c.ReadOnly, c.IsSensitive})
	}
	return entries
}

func (o configOptions) print(out io.Writer, configs []kmsg.DescribeConfigsResponseResourceConfig) {
	fmt.Fprintf(out, "Configs of %s are:\n", o.entity())
	for _, c := range configs {
		value := "null"
		if c.Value != nil {
			value = *c.Value
		}
		var synonyms []string
		for _, s := range c.ConfigSynonyms {
			synonyms = append(synonyms, fmt.Sprintf("%s:%s=%s", s.Source, s.Name, cmdutil.Deref(s.Value)))
		}
		fmt.Fprintf(out, "  %s=%s sensitive=%v synonyms={%s}\n", c.Name, value, c.IsSensitive, strings.Join(synonyms, ", "))
	}
}
