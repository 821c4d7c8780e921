// Package amazon has what the clients of Amazon's services share: settings from AWS's environment
// variables, endpoints, and credentials that are renewed before they expire.
package amazon

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"strings"
	"time"

	"odradek/broker/base/names"
	"odradek/broker/base/textfile"
)

const (
	// connectTimeout is below the default of remote.log.storage.timeout.ms, so that an unreachable
	// endpoint is reported as such.
	connectTimeout = 10 * time.Second
	// idleTimeout is below the 20 seconds after which Amazon S3 closes a connection. An upload that
	// is sent on a closing connection fails.
	idleTimeout        = 15 * time.Second
	idleConnectionsMax = 64
)

// Setting is a value, and the configuration key or environment variable that it came from.
type Setting struct{ Value, Name string }

// Lookup returns the value of a key, or else of the first variable that is set.
func Lookup(value, key string, variables ...string) Setting {
	for _, name := range variables {
		if value == "" && os.Getenv(name) != "" {
			return Setting{os.Getenv(name), "$" + name}
		}
	}
	return Setting{value, key}
}

// partitionDomains has the domains of Amazon's partitions other than the commercial one, by the prefix
// of their regions (partitions.json in AWS's SDKs).
var partitionDomains = map[string]string{
	"cn-": "amazonaws.com.cn", "eusc-": "amazonaws.eu", "eu-isoe-": "cloud.adc-e.uk",
	"us-iso-": "c2s.ic.gov", "us-isob-": "sc2s.sgov.gov", "us-isof-": "csp.hci.ic.gov",
}

// Endpoint returns the address of one of Amazon's services in a region, which may be empty.
func Endpoint(service, region string) string {
	if region == "" {
		return "https://" + service + ".amazonaws.com"
	}
	domain := "amazonaws.com"
	for prefix, other := range partitionDomains {
		if strings.HasPrefix(region, prefix) {
			domain = other
		}
	}
	return "https://" + service + "." + region + "." + domain
}

// NewTransport returns an HTTP/1.1 transport, with which concurrent transfers have separate
// connections and don't delay each other.
func NewTransport(caFile Setting, logger *slog.Logger) (*http.Transport, error) {
	addresses := &names.Cache{Lookup: net.DefaultResolver.LookupHost, Logger: logger, Connect: func(ctx context.Context, address string) (net.Conn, error) {
		return (&net.Dialer{Timeout: connectTimeout}).DialContext(ctx, "tcp", address)
	}}
	transport := &http.Transport{
		Proxy:               http.ProxyFromEnvironment,
		DialContext:         func(ctx context.Context, _, address string) (net.Conn, error) { return addresses.Dial(ctx, address) },
		TLSHandshakeTimeout: connectTimeout,
		IdleConnTimeout:     idleTimeout,
		MaxIdleConnsPerHost: idleConnectionsMax,
		DisableCompression:  true,
	}
	if caFile.Value == "" {
		return transport, nil
	}
	content, err := os.ReadFile(caFile.Value)
	if err == nil {
		content, err = textfile.Decode(content)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", caFile.Name, err)
	}
	trusted, err := x509.SystemCertPool()
	if err != nil {
		trusted = x509.NewCertPool()
	}
	if !trusted.AppendCertsFromPEM(content) {
		return nil, fmt.Errorf("%s: %s has no certificate in PEM format", caFile.Name, caFile.Value)
	}
	transport.TLSClientConfig = &tls.Config{RootCAs: trusted}
	return transport, nil
}
