// Package server implements `odradek serve`. It loads the configuration, and runs a broker together
// with its HTTP port and its mirrors.
package server

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker"
	"odradek/broker/config"
	"odradek/broker/env"
	"odradek/broker/env/osenv"
	"odradek/broker/env/slowenv"
	"odradek/broker/loggers"
	"odradek/broker/secure/oauth"
	"odradek/broker/secure/tlsnet"
	"odradek/cmd/internal/cli/cmdutil"
	"odradek/internal/admin/doctor"
	"odradek/internal/node/kafkaenv"
	"odradek/internal/node/providers"
)

// shutdownTimeout is how long a node tries to transfer leadership before it stops anyway.
const shutdownTimeout = 10 * time.Second

// loopbackAddress is where a node listens unless it is configured for other machines.
const loopbackAddress = "127.0.0.1:9092"

// serveOptions holds the flags of `odradek serve`. Most are shorthands for configuration keys that
// --set and --config also accept.
type serveOptions struct {
	data, listen, controllers string
	metrics                   string
	schemaRegistry, console   bool
	configFiles               []string
	users                     []string
	nodeID                    int32
	settings                  []string
	verbose                   bool
	logFormat                 string
	cpuProfile                string
	faultsOnStdin             bool
	fromEnv, imageDefaults    bool

	variables kafkaenv.Settings // set by load
}

// Program holds what the server needs from the rest of the program.
type Program struct {
	// Version is the release that the console and the schema registry report.
	Version string
	// Examine runs the checks of `odradek doctor` for the console.
	Examine func(ctx context.Context, client *kgo.Client, isEncrypted bool) ([]doctor.Finding, error)
}

// Command returns `odradek serve`.
func Command(program Program) *cobra.Command {
	var o serveOptions
	command := &cobra.Command{
		Use:   "serve",
		Short: "Run a broker; with only --data, it is a single-node cluster",
		Example: "  odradek serve --data /var/lib/odradek\n" +
			"  odradek serve --data d1 --node-id 1 --listen 127.0.0.1:19092 --controllers 1@127.0.0.1:19102,2@127.0.0.1:19103,3@127.0.0.1:19104",
		Args: cobra.MatchAll(cmdutil.NoStraySecret, cobra.NoArgs),
	}
	o.addFlags(command)
	command.RunE = func(command *cobra.Command, _ []string) error {
		static, warnings, err := o.load(command)
		if err != nil {
			return err
		}
		logger, err := o.newLogger(command.ErrOrStderr())
		if err != nil {
			return err
		}
		for _, warning := range warnings {
			logger.Warn(warning)
		}
		environment := osenv.New()
		if machine, ok := environment.Disk.(env.MemoryLimiter); ok {
			// Without a limit, the garbage collector lets the heap grow to twice the live data.
			debug.SetMemoryLimit(machine.MemoryMax())
		}
		if o.faultsOnStdin {
			environment = withSlowDisk(environment, command.InOrStdin(), logger)
		}
		return cmdutil.WithCPUProfile(o.cpuProfile, func() error { return o.serve(command.Context(), program, environment, static, logger) })
	}
	return command
}

// addFlags adds the flags that fill the options.
func (o *serveOptions) addFlags(command *cobra.Command) {
	flags := command.Flags()
	flags.StringVar(&o.data, "data", "", "data directory (log.dirs); created if missing")
	flags.StringVar(&o.listen, "listen", loopbackAddress, "address for clients and other brokers, HOST:PORT (listeners); with --config, the default is the file's value, or :9092 if the file names an advertised address or a cluster")
	flags.Int32Var(&o.nodeID, "node-id", 1, "this node's ID in the cluster (node.id); with --config, the default is the file's value")
	flags.StringVar(&o.controllers, "controllers", "", "voters of the metadata quorum, ID@HOST:PORT,… (controller.quorum.voters); empty: this node alone")
	flags.StringVar(&o.metrics, "metrics", "", "serve metrics to Prometheus, and health checks, at this address, HOST:PORT (metrics.listen); without a host, only this machine reaches it")
	flags.BoolVar(&o.schemaRegistry, "schema-registry", false, "serve a schema registry with Confluent's REST API (schema.registry.enable), at the address of --metrics or at 127.0.0.1:8081")
	flags.BoolVar(&o.console, "console", false, "serve the web console (console.enable) under /console, at the address of --metrics or at 127.0.0.1:8081")
	flags.StringArrayVar(&o.configFiles, "config", nil, "properties file with Kafka's keys; may be repeated, and later files override earlier ones; flags override them all")
	flags.StringArrayVar(&o.users, "add-scram", nil, "create this user in a new cluster, as SCRAM-SHA-256=[name=NAME,password=PASSWORD] (initial.scram.users); may be repeated")
	flags.StringArrayVar(&o.settings, "set", nil, "set a configuration key, KEY=VALUE; may be repeated; overrides --config and other flags")
	flags.BoolVar(&o.fromEnv, "from-env", false, "apply KAFKA_*, KAFKA_CFG_* and CLUSTER_ID variables as Apache's and Bitnami's container images do; they override --config, and flags override them")
	flags.BoolVar(&o.imageDefaults, "image-defaults", false, "use the container image's defaults: read a mounted server.properties, keep data in the mounted volume, listen on :9092, and advertise localhost")
	flags.BoolVar(&o.verbose, "verbose", false, "log at debug level")
	flags.StringVar(&o.logFormat, "log-format", "text", "log format: text, or json with one object per line")
	flags.StringVar(&o.cpuProfile, "cpu-profile", "", "write a CPU profile to this file, complete when the broker stops (for go tool pprof)")
	flags.BoolVar(&o.faultsOnStdin, "faults-on-stdin", false, "read how slow the disk is from standard input, as lines of JSON (used by odradek chaos)")
	if err := flags.MarkHidden("faults-on-stdin"); err != nil {
		panic(err)
	}
}

// newLogger returns the logger of the whole process.
func (o *serveOptions) newLogger(out io.Writer) (*slog.Logger, error) {
	options := &slog.HandlerOptions{Level: slog.LevelInfo}
	if o.verbose {
		options.Level = slog.LevelDebug
	}
	switch o.logFormat {
	case "text":
		return slog.New(loggers.Truncating(slog.NewTextHandler(out, options))), nil
	case "json":
		options.ReplaceAttr = stringifyAttr
		return slog.New(loggers.Truncating(slog.NewJSONHandler(out, options))), nil
	}
	return nil, fmt.Errorf("--log-format must be text or json, got %q", o.logFormat)
}

// stringifyAttr formats values in JSON logs as they appear in text logs. Otherwise, addresses and
// IDs would be objects, and durations would be nanoseconds.
func stringifyAttr(_ []string, a slog.Attr) slog.Attr {
	text, ok := a.Value.Any().(fmt.Stringer)
	if kind := a.Value.Kind(); ok && (kind == slog.KindAny || kind == slog.KindDuration) {
		a.Value = slog.StringValue(text.String())
	}
	return a
}

// withSlowDisk wraps an environment's disk, and slows it down according to the JSON lines read from
// in.
func withSlowDisk(environment env.Env, in io.Reader, logger *slog.Logger) env.Env {
	environment, disk := slowenv.Wrap(environment)
	go func() {
		for lines := json.NewDecoder(in); ; {
			var state slowenv.State
			if err := lines.Decode(&state); err != nil {
				if !errors.Is(err, io.EOF) {
					logger.Error("reading disk faults from standard input failed", "error", err)
				}
				return
			}
			disk.Set(state)
		}
	}()
	return environment
}

// load combines the files, the environment, the flags and --set. Each overrides those before it.
func (o *serveOptions) load(command *cobra.Command) (*config.Static, []string, error) {
	if o.imageDefaults {
		o.configFiles = append(kafkaenv.Image{}.ConfigFiles(), o.configFiles...)
	}
	var properties []config.Property
	for _, file := range o.configFiles {
		next, err := cmdutil.ReadProperties(file)
		if err != nil {
			return nil, nil, err
		}
		properties = override(properties, next)
	}
	environment, err := o.environment()
	if err != nil {
		return nil, nil, err
	}
	properties, o.variables = override(properties, environment.Properties), environment
	settings, err := cmdutil.ParseSettings("--set", o.settings)
	if err != nil {
		return nil, nil, err
	}
	// Resolve config provider placeholders twice. applyFlags needs resolved values such as node.id,
	// and the flags that it adds may contain placeholders too.
	resolved, _ := providers.Resolve(slices.Concat(properties, settings))
	properties, settings = slices.Clip(resolved[:len(properties)]), resolved[len(properties):]
	flags, err := o.applyFlags(command.Flags().Changed, properties, settings)
	if err != nil {
		return nil, nil, err
	}
	properties, providerWarnings := providers.Resolve(slices.Concat(flags, settings))
	if o.imageDefaults {
		properties = kafkaenv.ReplaceOldAddress(properties)
		defaults, err := kafkaenv.Image{}.Defaults(properties)
		if err != nil {
			return nil, nil, err
		}
		properties = append(properties, defaults...)
	}
	if valueOf(properties, "listeners") == "" && !namesAddressOrCluster(properties) {
		properties = override(properties, []config.Property{{Key: "listeners", Value: "PLAINTEXT://" + loopbackAddress, Origin: "the default of --listen"}})
	}
	if len(o.configFiles) == 0 {
		properties = append(properties, singleNodeDefaults(properties)...)
	}
	if valueOf(properties, "log.dirs", "log.dir") == "" {
		return nil, nil, errors.New("no data directory: use --data DIR, or set log.dirs in the --config file or by --set")
	}
	static, warnings, err := config.Load(properties)
	if err == nil && o.imageDefaults {
		warnings = append(warnings, kafkaenv.Image{}.Warnings(static.Node().LogDirs)...)
	}
	var alone []string
	if err == nil && o.fromEnv {
		alone, err = environment.CheckZooKeeper(properties, static.Node())
	} else if err == nil {
		alone, err = kafkaenv.CheckZooKeeperFile(properties, static.Node())
	}
	return static, slices.Concat(environment.Warnings, alone, providerWarnings, warnings), err
}

// namesAddressOrCluster reports whether a node without listeners expects connections from other
// machines. It then gets Kafka's default, all interfaces.
func namesAddressOrCluster(properties []config.Property) bool {
	keys := []string{"advertised.listeners", "controller.quorum.voters", "controller.quorum.bootstrap.servers", "zookeeper.connect"}
	return slices.ContainsFunc(keys, func(key string) bool { return valueOf(properties, key) != "" })
}

// singleNodeDefaults returns the settings that a node without a configuration file gets if it forms a
// cluster alone. Such a node usually serves tests, which would wait for each new group.
func singleNodeDefaults(properties []config.Property) (defaults []config.Property) {
	if valueOf(properties, "controller.quorum.voters")+valueOf(properties, "controller.quorum.bootstrap.servers") != "" {
		return nil
	}
	for _, key := range kafkaenv.RebalanceDelayKeys {
		if !slices.ContainsFunc(properties, func(p config.Property) bool { return p.Key == key }) {
			defaults = append(defaults, config.Property{Key: key, Value: "0", Origin: "the default of a single node"})
		}
	}
	return defaults
}

// environment returns the settings from environment variables such as KAFKA_*. Without --from-env,
// it returns no settings, only a warning that lists the ignored variables.
func (o *serveOptions) environment() (settings kafkaenv.Settings, err error) {
	if o.fromEnv {
		return kafkaenv.Read(os.Environ(), "")
	}
	if names := kafkaenv.Variables(os.Environ()); len(names) > 0 {
		settings.Warnings = []string{"environment variables are ignored without --from-env: " + strings.Join(names, ", ")}
	}
	return settings, nil
}

// override appends the next properties, and removes the earlier ones that set the same keys.
func override(earlier, next []config.Property) []config.Property {
	return append(slices.DeleteFunc(earlier, func(p config.Property) bool {
		return slices.ContainsFunc(next, func(n config.Property) bool { return n.Key == p.Key })
	}), next...)
}

// applyFlags applies the flags to the properties from the configuration files. Flags override
// files, and --set overrides flags.
//
// A flag's default applies only if there is no configuration file, so that a key omitted from a
// file has Kafka's default. Otherwise, the default of --node-id would give the same ID to every
// node whose file uses broker.id, and the default of --listen would lock out the other nodes of
// a cluster.
func (o serveOptions) applyFlags(changed func(flag string) bool, file, settings []config.Property) ([]config.Property, error) {
	useDefaults := o.configFiles == nil && !o.imageDefaults
	// set applies one flag. names lists the configuration key to set, followed by its synonyms.
	set := func(flag, value string, names ...string) {
		named := func(p config.Property) bool { return slices.Contains(names, p.Key) }
		switch {
		case slices.ContainsFunc(settings, named):
			file = slices.DeleteFunc(file, named)
		case value != "" && (changed(flag) || useDefaults && !slices.ContainsFunc(file, named)):
			file = append(slices.DeleteFunc(file, named), config.Property{Key: names[0], Value: value, Origin: "--" + flag})
		}
	}
	data := o.data
	if data != "" {
		absolute, err := filepath.Abs(data)
		if err != nil {
			return nil, err
		}
		data = filepath.ToSlash(absolute)
	}
	set("data", data, "log.dirs", "log.dir")
	if changed("node-id") || !o.fromEnv {
		set("node-id", fmt.Sprint(o.nodeID), "node.id", "broker.id")
	}
	set("listen", "PLAINTEXT://"+o.listen, "listeners")
	set("controllers", o.controllers, "controller.quorum.voters")
	set("metrics", o.metrics, "metrics.listen")
	if changed("schema-registry") {
		set("schema-registry", strconv.FormatBool(o.schemaRegistry), "schema.registry.enable")
	}
	if changed("console") {
		set("console", strconv.FormatBool(o.console), "console.enable")
	}
	set("add-scram", strings.Join(o.users, ","), "initial.scram.users")
	if o.controllers != "" {
		given := slices.Concat(file, settings)
		id := cmp.Or(valueOf(given, "node.id", "broker.id"), fmt.Sprint(o.nodeID)) // the flag has the key's default
		if valueOf(given, "process.roles") == "" && !strings.Contains(","+o.controllers, ","+id+"@") {
			file = append(file, config.Property{Key: "process.roles", Value: "broker", Origin: "--controllers"})
		}
	}
	return file, nil
}

// valueOf returns the last value set for a key or one of its synonyms, or "" if there is none.
func valueOf(properties []config.Property, names ...string) string {
	for _, p := range slices.Backward(properties) {
		if slices.Contains(names, p.Key) {
			return strings.TrimSpace(p.Value)
		}
	}
	return ""
}

// serve runs a broker until it fails, or until ctx is done and it has shut down gracefully.
func (o *serveOptions) serve(ctx context.Context, program Program, environment env.Env, static *config.Static, logger *slog.Logger) error {
	logger.Info("starting", "data", strings.Join(static.Node().LogDirs, ","))
	objects, err := openStore(static.Node(), logger)
	if err != nil {
		return err
	}
	node := newHTTPPort(program, static.Node(), logger)
	served, err := node.open(environment.Net)
	if err != nil {
		return err
	}
	defer served.Close()
	failed := make(chan error, 1) // The first failure ends the process, so later ones are dropped.
	b, err := broker.Start(broker.Options{
		Env: environment, Static: static, ClusterID: o.variables.ClusterID, Logger: logger, TLS: tlsnet.Open, OAuth: oauth.Open, Schemas: node, Store: objects.store,
		OnFailure: func(err error) {
			select {
			case failed <- err:
			default:
			}
		},
	})
	if err != nil {
		if o.imageDefaults {
			err = kafkaenv.WithOwnerAdvice(err, static.Node(), os.Geteuid())
		}
		return err
	}
	node.broker.Store(b)
	logger.Info("listening", "addresses", b.Addresses())
	leave := func() {}
	for ready := b.Ready(); ; {
		select {
		case <-ready:
			objects.start(ctx, b)
			stopCreating := createTopics(b, o.variables.Topics, logger)
			// The node can now lead partitions. Scripts wait for this line.
			logger.Info("serving", "addresses", b.Addresses())
			if o.imageDefaults {
				logger.Info(kafkaenv.ReadyMessage(static.Node().ID))
			}
			left, stopMirrors := node.join(b), node.mirrors.start(b, static.Node().ID, static.Node().Mirrors.Files, logger)
			leave = func() { stopCreating(); stopMirrors(); left() }
			ready = nil
			continue
		case err := <-failed:
			return fmt.Errorf("broker failed: %w", err)
		case <-ctx.Done():
		}
		break
	}
	logger.Info("stopping")
	leave()
	limited, cancel := context.WithTimeout(context.Background(), shutdownTimeout)
	defer cancel()
	return b.Shutdown(limited)
}
