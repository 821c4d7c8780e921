package s3store

import (
	"context"
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"
)

// globalS3Host serves buckets whose region is not known yet.
const globalS3Host = "s3.amazonaws.com"

// keepHost makes a client send its requests to address. The client replaces any of Amazon's hosts with
// the one that its own table has for the region, and with Virginia's for a region that it doesn't know.
func keepHost(client *minio.Client, address *url.URL, bucket, region string) error {
	// Use the same host names as AWS's tools, for which firewalls and VPC endpoints are set up.
	dualStack := strings.Contains(address.Host, ".dualstack.")
	client.SetS3EnableDualstack(dualStack)
	if !s3utils.IsAmazonEndpoint(*address) || address.Hostname() == globalS3Host || s3utils.IsAmazonExpressRegionalEndpoint(*address) {
		return nil // the client keeps the host, or has to derive it from the bucket
	}
	if !strings.Contains(bucket, ".") {
		client.SetS3TransferAccelerate(address.Host) // this only overrides the host, but rejects such buckets
		return nil
	}
	if region == "" {
		region = s3utils.GetRegionFromURL(*address)
	}
	if region == "" {
		return nil // the service reports it
	}
	// With a region, signing a URL sends no request.
	probe, err := minio.New(address.Host, &minio.Options{Creds: credentials.NewStaticV4("probe", "probe", ""), Region: region, BucketLookup: minio.BucketLookupPath})
	if err != nil {
		return err
	}
	probe.SetS3EnableDualstack(dualStack)
	signed, err := probe.PresignedGetObject(context.Background(), bucket, "probe", time.Minute, nil)
	if err == nil && signed.Hostname() != address.Hostname() {
		err = fmt.Errorf("%s can't be used in region %s for a bucket with a period in its name: requests would go to %s", address.Host, region, signed.Host)
	}
	return err
}
