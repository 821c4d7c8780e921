// Package remote is the client code that the commands share. It reads the client configuration,
// connects to a cluster, retries transient errors, and explains connection failures.
package remote

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
	"github.com/twmb/franz-go/pkg/sasl"

	"odradek/broker/base/bootstrap"
	"odradek/broker/config"
	"odradek/broker/env"
	"odradek/broker/protocol/private"
	"odradek/broker/secure"
	"odradek/broker/secure/tlsnet"
	"odradek/broker/tier/store/amazon"
	"odradek/cmd/internal/cli/cmdutil"
	"odradek/internal/admin/readonly"
	"odradek/internal/node/providers"
)

// ConfigVariable is the environment variable that names the default for --command-config. If it is
// set but empty, no file is read.
const ConfigVariable = "ODRADEK_COMMAND_CONFIG"

// dialTimeout limits the time to connect, including the TLS handshake. It matches franz-go's
// default dialer.
const dialTimeout = 10 * time.Second

// ConfigFlag adds --command-config, the flag for the client configuration in Kafka's tools.
func ConfigFlag(command *cobra.Command) {
	command.Flags().String("command-config", "", "properties file with Kafka's client keys, for encryption and authentication")
	command.Flags().Lookup("command-config").DefValue = "$" + ConfigVariable + ", or odradek/client.properties in the user's configuration directory"
}

// Cluster holds everything that a command needs to connect to a cluster.
type Cluster struct {
	Servers []string // host:port
	file    string   // the client configuration file, if any
	Config  *config.Client
	network env.Net // uses TLS if configured
	// mechanism authenticates clients. It is nil without SASL.
	mechanism sasl.Mechanism
	// isDefaultFile is set if file was chosen by default instead of with --command-config.
	isDefaultFile bool
	// Settings holds all keys of the client configuration, including those for producers and
	// consumers.
	Settings map[string]string
	// ReadOnly makes clients reject every request that could change the cluster.
	ReadOnly bool
}

// FromFlags returns the cluster that a command's flags describe. Without --bootstrap-server, it
// uses bootstrap.servers from the client configuration, if that is set.
func FromFlags(command *cobra.Command, seeds []string) (*Cluster, error) {
	file, err := command.Flags().GetString("command-config")
	if err != nil {
		panic(err) // The command lacks ConfigFlag.
	}
	if !command.Flags().Changed("command-config") {
		file = defaultConfigFile()
	}
	extra, err := commandProperties(command)
	if err != nil {
		return nil, err
	}
	r, err := Open(file, seeds, command.ErrOrStderr(), extra...)
	if err != nil {
		return nil, err
	}
	r.ReadOnly = IsDryRun(command)
	r.isDefaultFile = file != "" && !command.Flags().Changed("command-config")
	if flag := command.Flags().Lookup("bootstrap-server"); flag != nil && !flag.Changed && len(r.Config.Servers) > 0 {
		r.Servers = r.Config.Servers
	}
	return r, nil
}

// PropertyFlag adds --command-property, which sets one client configuration key for `odradek
// produce` and `odradek consume`.
func PropertyFlag(command *cobra.Command) {
	command.Flags().StringArray("command-property", nil, "set a client configuration key, KEY=VALUE; overrides --command-config; may be repeated")
}

// commandProperties parses --command-property, if the command has that flag.
func commandProperties(command *cobra.Command) (properties []config.Property, err error) {
	if command.Flags().Lookup("command-property") == nil {
		return nil, nil
	}
	pairs, err := command.Flags().GetStringArray("command-property")
	if err != nil {
		return nil, err
	}
	return cmdutil.ParseSettings("--command-property", pairs)
}

// Setting returns the value of an option that is both a flag (name) and a client configuration key
// (key). An explicit flag takes precedence over the key, and the key over the flag's default.
func (r *Cluster) Setting(command *cobra.Command, name, key string) string {
	flag := command.Flags().Lookup(name)
	if value, set := r.Settings[key]; set && !flag.Changed {
		return strings.TrimSpace(value)
	}
	return flag.Value.String()
}

// IgnoreInDefaultFile removes keys from Settings unless the command line has set them, or has named
// their file. The default file may be an application's, which the user does not have in mind.
func (r *Cluster) IgnoreInDefaultFile(command *cobra.Command, keys ...string) {
	properties, _ := commandProperties(command) // FromFlags has already validated them.
	for _, key := range keys {
		if r.isDefaultFile && !slices.ContainsFunc(properties, func(p config.Property) bool { return p.Key == key }) {
			delete(r.Settings, key)
		}
	}
}

// WarnUnused warns about keys of --command-property that have no effect. used lists the keys that
// the command supports besides connection settings.
func (r *Cluster) WarnUnused(command *cobra.Command, used ...string) {
	properties, _ := commandProperties(command) // FromFlags has already validated them.
	for _, p := range properties {
		isUsed := slices.Contains(append(used, "bootstrap.servers", "client.id"), p.Key) || IsRegistryKey(p.Key)
		for _, prefix := range []string{"ssl.", "sasl.", "security.", config.ProvidersKey} {
			isUsed = isUsed || strings.HasPrefix(p.Key, prefix)
		}
		if !isUsed {
			fmt.Fprintf(command.ErrOrStderr(), "odradek: --command-property %s has no effect here\n", p.Key)
		}
	}
}

// defaultConfigFile returns the client configuration to use without --command-config, or "" if
// there is none.
func defaultConfigFile() string {
	if name, set := os.LookupEnv(ConfigVariable); set {
		return name
	}
	dir, err := os.UserConfigDir()
	if err != nil {
		return "" // The user has no home directory.
	}
	name := filepath.Join(dir, "odradek", "client.properties")
	if _, err := os.Stat(name); errors.Is(err, fs.ErrNotExist) {
		return ""
	}
	return name
}

// Open returns the cluster that a client configuration describes, and writes the configuration's
// warnings to warnings. file may be empty. Properties in extra override the file.
func Open(file string, servers []string, warnings io.Writer, extra ...config.Property) (*Cluster, error) {
	r := &Cluster{Servers: bootstrap.Servers(servers...), file: file, network: newCachingNet(), Settings: map[string]string{}}
	var settings []config.Property
	var err error
	if file != "" {
		if settings, err = cmdutil.ReadProperties(file); err != nil {
			return nil, fmt.Errorf("client configuration (--command-config or $%s): %w", ConfigVariable, err)
		}
	}
	settings, providerWarnings := providers.Resolve(append(settings, extra...))
	for _, p := range settings {
		r.Settings[p.Key] = p.Value
	}
	client, configWarnings, err := config.LoadClient(slices.DeleteFunc(settings, func(p config.Property) bool { return IsRegistryKey(p.Key) }))
	for _, warning := range append(providerWarnings, configWarnings...) {
		fmt.Fprintf(warnings, "odradek: %s\n", warning)
	}
	if err != nil {
		return nil, err
	}
	client.Servers = bootstrap.Servers(client.Servers...)
	r.Config = client
	switch {
	case client.Login != nil:
		r.mechanism = secure.Mechanism(*client.Login)
	case client.Token != nil:
		r.mechanism = bearerMechanism{newTokens(client.Token), client.Extensions}
	case client.IAM != nil:
		if r.mechanism, err = amazon.MSKMechanism(*client.IAM); err != nil {
			return nil, err
		}
	}
	if client.TLS != nil {
		if r.network, err = tlsnet.Open(r.network, *client.TLS, slog.New(slog.DiscardHandler)); err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
	}
	return r, nil
}

// Dial opens a connection, with TLS if configured. The caller is responsible for SASL.
func (r *Cluster) Dial(ctx context.Context, _, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	return r.network.Dial(ctx, address)
}

// DialAuthenticated is like Dial, but also performs SASL authentication if configured.
func (r *Cluster) DialAuthenticated(ctx context.Context, network, address string) (net.Conn, error) {
	if r.mechanism == nil {
		return r.Dial(ctx, network, address)
	}
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	return secure.WithMechanism(r.network, r.mechanism, r.clientID()).Dial(ctx, address)
}

func (r *Cluster) clientID() string {
	if r.Config.ID != "" {
		return r.Config.ID
	}
	return private.Commands
}

// requestVersions returns franz-go's stable request versions plus StreamsGroupDescribe, which is
// too new to be among them.
func requestVersions() *kversion.Versions {
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(int16(kmsg.StreamsGroupDescribe), 0)
	return versions
}

// Options returns the options that every client of the cluster needs.
func (r *Cluster) Options() []kgo.Opt {
	dial := r.Dial
	if r.ReadOnly {
		dial = readonly.Guard(dial)
	}
	options := []kgo.Opt{kgo.SeedBrokers(r.Servers...), kgo.ClientID(r.clientID()), kgo.MetadataMinAge(metadataAgeMin), kgo.Dialer(dial)}
	if r.mechanism != nil {
		options = append(options, kgo.SASL(r.mechanism))
	}
	return options
}

// Connect creates a client and checks that a broker responds.
func (r *Cluster) Connect(command *cobra.Command, options ...kgo.Opt) (*kgo.Client, error) {
	r.skipSilentServers(command.Context())
	own := append(r.Options(), kgo.MaxVersions(requestVersions()), kgo.WithHooks(&dnsWarner{out: command.ErrOrStderr()}))
	client, err := kgo.NewClient(append(own, options...)...)
	if err != nil {
		return nil, fmt.Errorf("--bootstrap-server must be HOST:PORT,…, got %q: %w", strings.Join(r.Servers, ","), err)
	}
	if err := r.awaitBroker(command, client); err != nil {
		client.Close()
		return nil, r.Explain(err)
	}
	return client, nil
}

// ConnectForDiagnosis returns a read-only client. It pings all bootstrap servers and uses only the
// first to respond as the seed. A client tries its seeds in turn, so a seed that is down would
// otherwise delay every request.
func (r *Cluster) ConnectForDiagnosis(command *cobra.Command) (*kgo.Client, error) {
	r.ReadOnly = true
	if len(r.Servers) > 1 {
		ctx, cancel := context.WithTimeout(command.Context(), QueryTimeout)
		defer cancel()
		responses := make(chan string, len(r.Servers))
		for _, server := range r.Servers {
			options := append(r.Options(), kgo.SeedBrokers(server))
			go func() { responses <- pingServer(ctx, server, options) }()
		}
		for range r.Servers {
			if server := <-responses; server != "" {
				r.Servers = []string{server}
				break
			}
		}
	}
	return r.Connect(command)
}

// skipSilentServers puts the bootstrap servers that serve requests first, and removes those that hang,
// for which a client would wait in turn. It changes nothing unless one serves within QuietPeriod.
func (r *Cluster) skipSilentServers(ctx context.Context) {
	if len(r.Servers) < 2 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, QuietPeriod)
	defer cancel()
	serving, failing := make([]string, len(r.Servers)), make([]string, len(r.Servers))
	var pings sync.WaitGroup
	for i, server := range r.Servers {
		options := append(r.Options(), kgo.SeedBrokers(server))
		pings.Go(func() {
			serving[i] = pingServer(ctx, server, options)
			if serving[i] == "" && ctx.Err() == nil {
				failing[i] = server
			}
		})
	}
	pings.Wait()
	if slices.Max(serving) != "" {
		r.Servers = slices.DeleteFunc(append(serving, failing...), func(server string) bool { return server == "" })
	}
}

// pingServer returns server if a client with the given options can reach it, and "" otherwise.
func pingServer(ctx context.Context, server string, options []kgo.Opt) string {
	client, err := kgo.NewClient(options...)
	if err != nil {
		return ""
	}
	defer client.Close()
	// Cancelling ctx does not stop a connection attempt, but closing the client does.
	defer context.AfterFunc(ctx, client.Close)()
	if client.Ping(ctx) != nil {
		return ""
	}
	return server
}
