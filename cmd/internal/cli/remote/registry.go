package remote

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"odradek/broker/base/pause"
	"odradek/broker/config"
	"odradek/broker/secure/tlsnet"
)

const (
	// registryResponseMax bounds a response of the registry, in bytes.
	registryResponseMax = 16 << 20
	// registryTimeout is the timeout of a request to one schema registry server.
	registryTimeout = 30 * time.Second
)

// ErrRegistryAccess marks a failure to reach or use the schema registry. Such a failure is not
// caused by a particular record, so --skip-message-on-error must not skip the record.
var ErrRegistryAccess = errors.New("schema registry")

// ErrNoRegistry reports that neither a flag nor the client configuration names a schema registry.
var ErrNoRegistry = errors.New("no schema registry is configured: add --schema-registry-url http://HOST:8081, or schema.registry.url to the client configuration")

// RegistryFlag adds --schema-registry-url.
func RegistryFlag(command *cobra.Command, urls *string) {
	command.Flags().StringVar(urls, "schema-registry-url", "", "use the schema registry at URL,…; overrides schema.registry.url of --command-config")
}

// RegistryClient sends requests to the first of a registry's servers that responds.
type RegistryClient struct {
	servers []*url.URL
	http    http.Client
	header  http.Header
	// user holds the credentials for basic authentication. If it is nil, those in the server's URL
	// are used, if any.
	user  *url.Userinfo
	token func(context.Context) (string, error)
	wait  time.Duration // how long to retry while no server is ready
}

// HasRegistry reports whether the client configuration names a schema registry.
func (r *Cluster) HasRegistry() bool {
	return strings.TrimSpace(r.Settings[RegistryPrefix+"url"]) != ""
}

// Registry creates a client from Confluent's schema registry settings. urls overrides properties,
// which in turn override the client configuration.
func (r *Cluster) Registry(command *cobra.Command, urls string, properties map[string]string) (*RegistryClient, error) {
	settings := map[string]string{}
	for _, layer := range []map[string]string{r.Settings, properties} {
		for _, key := range slices.Sorted(maps.Keys(layer)) {
			if IsRegistryKey(key) {
				settings[strings.TrimPrefix(key, RegistryPrefix)] = strings.TrimSpace(layer[key])
			}
		}
	}
	settings["url"] = cmp.Or(urls, settings["url"])
	if settings["url"] == "" {
		return nil, ErrNoRegistry
	}
	for _, key := range slices.Sorted(maps.Keys(settings)) {
		if !strings.HasPrefix(key, "ssl.") && !slices.Contains(registryKeys, key) {
			return nil, fmt.Errorf("%s%s is not supported; the keys for the schema registry are ssl.* and %s", RegistryPrefix, key, strings.Join(registryKeys, ", "))
		}
		if _, rest, _ := strings.Cut(settings[key], "${"); strings.Contains(rest, "}") {
			return nil, fmt.Errorf("%s%s has an unresolved placeholder: set it in the client configuration, together with config.providers", RegistryPrefix, key)
		}
	}
	c := &RegistryClient{wait: RetrierOf(command).Timeout, header: http.Header{
		"Content-Type": {"application/vnd.schemaregistry.v1+json"}, "Confluent-Accept-Unknown-Properties": {"true"},
	}}
	for text := range strings.SplitSeq(settings["url"], ",") {
		server, err := url.Parse(strings.TrimRight(strings.TrimSpace(text), "/"))
		if err != nil || server.Scheme != "http" && server.Scheme != "https" || server.Host == "" {
			// The error message omits the URL, because it may contain a password.
			return nil, errors.New("the schema registry's URL must look like http://HOST:PORT or https://HOST:PORT")
		}
		c.servers = append(c.servers, server)
	}
	// Don't follow redirects, which could send the credentials to another server.
	c.http = http.Client{Timeout: registryTimeout, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	return c, errors.Join(c.configureTLS(settings, r), c.configureBasic(settings, r), c.configureBearer(settings, r))
}

var registryKeys = []string{
	"url", "basic.auth.credentials.source", "basic.auth.user.info", "bearer.auth.credentials.source", "bearer.auth.token",
	"bearer.auth.issuer.endpoint.url", "bearer.auth.client.id", "bearer.auth.client.secret", "bearer.auth.scope",
	"bearer.auth.logical.cluster", "bearer.auth.identity.pool.id",
}

// configureTLS applies the schema.registry.ssl.* settings. If there are none and the registry has
// the same host as a bootstrap server, it uses the Kafka client's TLS settings. Otherwise, it uses
// the system's trusted CAs.
func (c *RegistryClient) configureTLS(settings map[string]string, r *Cluster) (err error) {
	var properties []config.Property
	for _, key := range slices.Sorted(maps.Keys(settings)) {
		if strings.HasPrefix(key, "ssl.") {
			properties = append(properties, config.Property{Key: key, Value: settings[key], Origin: RegistryPrefix + key})
		}
	}
	var tls *config.TLS
	switch {
	case len(properties) > 0:
		loaded, _, err := config.LoadClient(append(properties, config.Property{Key: "security.protocol", Value: "SSL"}))
		if err != nil {
			return err
		}
		tls = loaded.TLS
	case slices.ContainsFunc(r.Servers, func(server string) bool {
		host, _, _ := net.SplitHostPort(server)
		return strings.EqualFold(host, c.servers[0].Hostname())
	}):
		tls = r.Config.TLS
	}
	if c.http.Transport, err = tlsnet.HTTPTransport(tls, slog.New(slog.DiscardHandler)); err != nil {
		return fmt.Errorf("%sssl.*: %w", RegistryPrefix, err)
	}
	return nil
}

func (c *RegistryClient) configureBasic(settings map[string]string, r *Cluster) error {
	const key, infoKey = BasicPrefix + "credentials.source", BasicPrefix + "user.info"
	switch source := strings.ToUpper(settings[key]); {
	case source == "USER_INFO", source == "" && settings[infoKey] != "":
		user, password, ok := strings.Cut(settings[infoKey], ":")
		if !ok {
			return errors.New(infoKey + " must be USER:PASSWORD")
		}
		c.user = url.UserPassword(user, password)
	case source == "SASL_INHERIT":
		if r.Config.Login == nil {
			return errors.New(key + "=SASL_INHERIT needs a user name and password in sasl.jaas.config")
		}
		c.user = url.UserPassword(r.Config.Login.User, r.Config.Login.Password)
	case source != "URL" && source != "":
		return fmt.Errorf("%s must be URL, USER_INFO or SASL_INHERIT, got %q", key, settings[key])
	}
	return nil
}

func (c *RegistryClient) configureBearer(settings map[string]string, r *Cluster) error {
	const key = BearerPrefix + "credentials.source"
	for name, header := range map[string]string{"logical.cluster": "Target-Sr-Cluster", "identity.pool.id": "Confluent-Identity-Pool-Id"} {
		if value := settings[BearerPrefix+name]; value != "" {
			c.header.Set(header, value)
		}
	}
	var issuer *config.TokenSource
	switch source, token := strings.ToUpper(settings[key]), settings[BearerPrefix+"token"]; {
	case source == "" && token == "":
		return nil
	case source == "STATIC_TOKEN", source == "":
		if token == "" {
			return errors.New(key + "=STATIC_TOKEN needs " + BearerPrefix + "token")
		}
		c.token = func(context.Context) (string, error) { return token, nil }
		return nil
	case source == "OAUTHBEARER":
		issuer = &config.TokenSource{
			URL: settings[BearerPrefix+"issuer.endpoint.url"], Scope: settings[BearerPrefix+"scope"],
			ClientID: settings[BearerPrefix+"client.id"], ClientSecret: settings[BearerPrefix+"client.secret"],
		}
		if issuer.URL == "" {
			return errors.New(key + "=OAUTHBEARER needs " + BearerPrefix + "issuer.endpoint.url")
		}
	case source == "SASL_OAUTHBEARER_INHERIT":
		if issuer = r.Config.Token; issuer == nil {
			return errors.New(key + "=SASL_OAUTHBEARER_INHERIT needs sasl.mechanism=OAUTHBEARER")
		}
	default:
		return fmt.Errorf("%s must be STATIC_TOKEN, OAUTHBEARER or SASL_OAUTHBEARER_INHERIT, got %q", key, settings[key])
	}
	c.token = newTokens(issuer).get
	return nil
}

// Send implements serde.Transport.
func (c *RegistryClient) Send(ctx context.Context, method, path, body string) (status int, content string, err error) {
	for deadline := time.Now().Add(c.wait); ; {
		starting := false
		for range c.servers {
			status, content, err = c.sendTo(ctx, c.servers[0], method, path, body)
			if err == nil && status < http.StatusInternalServerError && status != http.StatusTooManyRequests {
				return status, content, c.checkAccess(status, content)
			}
			if err == nil {
				starting = starting || status == http.StatusServiceUnavailable || status == http.StatusTooManyRequests
				err = fmt.Errorf("%s returned HTTP %d: %.200s", c.servers[0].Host, status, strings.TrimSpace(content))
			}
			c.servers = append(c.servers[1:], c.servers[0])
		}
		if !starting || time.Now().After(deadline) || !pause.For(ctx, RetryInterval) {
			return 0, "", fmt.Errorf("%w: %w", ErrRegistryAccess, err)
		}
	}
}

func (c *RegistryClient) checkAccess(status int, content string) error {
	hint := ""
	switch {
	case status == http.StatusUnauthorized:
		hint = "; set basic.auth.user.info=USER:PASSWORD, or basic.auth.credentials.source=SASL_INHERIT to log in as the Kafka user"
	case status == http.StatusForbidden, status/100 == 3:
	// A schema registry includes error_code in its error responses. A 404 without it means that the
	// URL points to some other kind of server.
	case status == http.StatusNotFound && !strings.Contains(content, `"error_code"`):
		hint = "; is this the URL of a schema registry?"
	default:
		return nil
	}
	return fmt.Errorf("%w: %s returned HTTP %d: %.200s%s", ErrRegistryAccess, c.servers[0].Host, status, strings.TrimSpace(content), hint)
}

func (c *RegistryClient) sendTo(ctx context.Context, server *url.URL, method, path, body string) (int, string, error) {
	request, err := http.NewRequestWithContext(ctx, method, server.Scheme+"://"+server.Host+server.EscapedPath()+path, strings.NewReader(body))
	if err != nil {
		return 0, "", err
	}
	request.Header = c.header.Clone()
	if c.token != nil {
		token, err := c.token(ctx)
		if err != nil {
			return 0, "", err
		}
		request.Header.Set("Authorization", "Bearer "+token)
	} else if user := cmp.Or(c.user, server.User); user != nil {
		password, _ := user.Password()
		request.SetBasicAuth(user.Username(), password)
	}
	response, err := c.http.Do(request)
	if err != nil {
		return 0, "", err
	}
	defer response.Body.Close()
	content, err := io.ReadAll(http.MaxBytesReader(nil, response.Body, registryResponseMax))
	return response.StatusCode, string(content), err
}
