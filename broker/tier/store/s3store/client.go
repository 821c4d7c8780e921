package s3store

import (
	"fmt"
	"log/slog"
	"strings"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/s3utils"

	"odradek/broker/config"
	"odradek/broker/tier/store/amazon"
)

// New returns the store at a location. It sends no request, and fails only if a setting is invalid.
func New(location config.StoreURL, settings config.S3, logger *slog.Logger) (*Store, error) {
	endpoint := amazon.Lookup(settings.Endpoint, config.S3EndpointKey, "AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL")
	region := amazon.Lookup(settings.Region, config.S3RegionKey, "AWS_REGION", "AWS_DEFAULT_REGION").Value
	if endpoint.Value == "" || strings.TrimSuffix(endpoint.Value, "/") == "https://"+globalS3Host {
		endpoint.Value = amazon.Endpoint("s3", region)
	}
	address, err := config.ParseEndpoint(endpoint.Value)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", endpoint.Name, err)
	}
	if err := s3utils.CheckValidBucketName(location.Bucket); err != nil {
		return nil, fmt.Errorf("the store's URL has an invalid bucket name: %w", err)
	}
	transport, err := amazon.NewTransport(amazon.Lookup(settings.CAFile, config.S3CAFileKey, "AWS_CA_BUNDLE"), logger)
	if err != nil {
		return nil, err
	}
	encryption, err := serverSideEncryption(settings)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", config.S3EncryptionKey, err)
	}
	keys := keyring{amazon.StoreKeyring(settings, region, transport)}
	client, err := minio.NewCore(address.Host, &minio.Options{
		Creds:        keys.Signer(),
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
		return nil, fmt.Errorf("%s: %w", endpoint.Name, err)
	}
	s := &Store{
		client: client, keys: keys, bucket: location.Bucket, prefix: location.Prefix, endpoint: endpoint,
		encryption: encryption, storageClass: settings.StorageClass, logger: logger, probing: make(chan struct{}, 1),
	}
	s.check.Store(configuredCheck(settings.Checksum, s3utils.IsAmazonEndpoint(*address)))
	return s, nil
}
