package storeflags

import (
	"strings"
	"testing"

	"odradek/broker/config"
)

func TestDirectoryRejectsEncryptionUnlessItBelongsToABucket(t *testing.T) {
	directory := "file://" + t.TempDir()
	f := Flags{name: "store", settings: []string{config.S3EncryptionKey + "=sse-s3"}}
	if _, err := f.Open(directory); err == nil || !strings.Contains(err.Error(), config.S3EncryptionKey) {
		t.Errorf("got error %v, want one that names %s", err, config.S3EncryptionKey)
	}
	f.settings = append(f.settings, config.StoreURLKey+"=s3://bucket")
	if _, err := f.Open(directory); err != nil {
		t.Errorf("with the settings of a bucket, got error %v, want none", err)
	}
}
