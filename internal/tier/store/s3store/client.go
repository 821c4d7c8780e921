package s3store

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

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/s3utils"

	"odradek/broker/config"
	"odradek/internal/base/names"
	"odradek/internal/base/textfile"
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

// setting is a value, and the configuration key or environment variable that it came from.
type setting struct{ value, name string }

// lookup returns the value of a key, or else of the first variable that is set.
func lookup(value, key string, variables ...string) setting {
	for _, name := range variables {
		if value == "" && os.Getenv(name) != "" {
			return setting{os.Getenv(name), "$" + name}
		}
	}
	return setting{value, key}
}

// New returns the store at a location. It sends no request, and fails only if a setting is invalid.
func New(location config.StoreURL, settings config.S3, logger *slog.Logger) (*Store, error) {
	endpoint := lookup(settings.Endpoint, config.S3EndpointKey, "AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL")
	region := lookup(settings.Region, config.S3RegionKey, "AWS_REGION", "AWS_DEFAULT_REGION").value
	if endpoint.value == "" || strings.TrimSuffix(endpoint.value, "/") == "https://"+globalS3Host {
		endpoint.value = amazonEndpoint("s3", region)
	}
	address, err := config.ParseEndpoint(endpoint.value)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", endpoint.name, err)
	}
	if err := s3utils.CheckValidBucketName(location.Bucket); err != nil {
		return nil, fmt.Errorf("the store's URL has an invalid bucket name: %w", err)
	}
	transport, err := newTransport(lookup(settings.CAFile, config.S3CAFileKey, "AWS_CA_BUNDLE"), logger)
	if err != nil {
		return nil, err
	}
	encryption, err := serverSideEncryption(settings)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", config.S3EncryptionKey, err)
	}
	keys := newKeyring(chooseSource(settings, region), transport)
	client, err := minio.NewCore(address.Host, &minio.Options{
		Creds:        keys.signer,
		Secure:       address.Scheme == "https",
		Transport:    confirmingTransport{transport},
		Region:       region,
		BucketLookup: map[string]minio.BucketLookupType{"path": minio.BucketLookupPath, "virtual": minio.BucketLookupDNS}[settings.Addressing],
		MaxRetries:   1, // the number of attempts
	})
	if err == nil {
		err = keepHost(client.Client, address, location.Bucket, region)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", endpoint.name, err)
	}
	s := &Store{
		client: client, keys: keys, bucket: location.Bucket, prefix: location.Prefix, endpoint: endpoint,
		encryption: encryption, storageClass: settings.StorageClass, logger: logger, probing: make(chan struct{}, 1),
	}
	s.check.Store(configuredCheck(settings.Checksum, s3utils.IsAmazonEndpoint(*address)))
	return s, nil
}

// newTransport returns an HTTP/1.1 transport, with which concurrent transfers have separate
// connections and don't delay each other.
func newTransport(caFile setting, logger *slog.Logger) (*http.Transport, error) {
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
	if caFile.value == "" {
		return transport, nil
	}
	content, err := os.ReadFile(caFile.value)
	if err == nil {
		content, err = textfile.Decode(content)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", caFile.name, err)
	}
	trusted, err := x509.SystemCertPool()
	if err != nil {
		trusted = x509.NewCertPool()
	}
	if !trusted.AppendCertsFromPEM(content) {
		return nil, fmt.Errorf("%s: %s has no certificate in PEM format", caFile.name, caFile.value)
	}
	transport.TLSClientConfig = &tls.Config{RootCAs: trusted}
	return transport, nil
}
