package config

import (
	"fmt"
	"strings"
	"testing"
)

func loadStoreFile(t *testing.T, lines ...string) (*Static, []string, error) {
	properties, err := ParseProperties(strings.Join(lines, "\n"))
	if err != nil {
		t.Fatal(err)
	}
	return Load(properties)
}

func TestStoreURLsAreParsed(t *testing.T) {
	for text, want := range map[string]StoreURL{
		"file:///var/tier":         {Dir: "/var/tier"},
		"FILE://localhost/a%20b//": {Dir: "/a b"},
		"file:///c@d":              {Dir: "/c@d"},
		"s3://bucket":              {Bucket: "bucket"},
		"s3://my.bucket/":          {Bucket: "my.bucket"},
		"s3://bucket/a/b":          {Bucket: "bucket", Prefix: "a/b/"},
		"s3://bucket/a/":           {Bucket: "bucket", Prefix: "a/"},
	} {
		if got, err := ParseStoreURL(text); got != want || err != nil {
			t.Errorf("ParseStoreURL(%q) = %+v, %v; want %+v", text, got, err, want)
		}
	}
}

func TestInvalidStoreSettingsAreExplained(t *testing.T) {
	const keys = S3AccessKey + "=hunter1\n" + S3SecretKey + "=hunter2\n"
	for text, want := range map[string]string{
		StoreURLKey + "=/var/tier":                                 "must be file:///directory or s3://bucket/prefix",
		StoreURLKey + "=gs://bucket":                               "must be file:///directory or s3://bucket/prefix",
		StoreURLKey + "=file://tier/x":                             "three slashes",
		StoreURLKey + "=file:///":                                  "no directory",
		StoreURLKey + "=file:///100%":                              "%25",
		StoreURLKey + "=https://host/bucket":                       S3EndpointKey,
		StoreURLKey + "=s3://host:9000/bucket":                     S3EndpointKey,
		StoreURLKey + "=s3://":                                     "bucket's name",
		StoreURLKey + "=s3://bucket/a/../b":                        "path element",
		StoreURLKey + "=s3://bucket//":                             "path element",
		StoreURLKey + "=s3://bucket?region=x":                      "separate keys",
		StoreURLKey + "=s3://bucket?secretkey=hunter2":             "appears to contain",
		StoreURLKey + "=s3://id:hunter/2@bucket":                   "appears to contain",
		S3EndpointKey + "=host:9000":                               "must be https://",
		S3EndpointKey + "=http://host:99999":                       "65535",
		S3EndpointKey + "=http://host/bucket":                      "the bucket belongs in",
		S3EndpointKey + "=http://id:hunter2@host":                  "appears to contain",
		S3AccessKey + "=hunter1":                                   S3SecretKey + " must be set",
		S3SecretKey + "=hunter2":                                   S3AccessKey + " must be set",
		S3SessionTokenKey + "=hunter3":                             "must be set",
		keys + S3ProfileKey + "=p":                                 "one source",
		StoreURLKey + "=file:///t\n" + storeEnableKey + "=false":   "remove one of them",
		S3KMSKeyIDKey + "=k":                                       "needs " + S3EncryptionKey + "=sse-kms",
		S3KMSKeyIDKey + "=a b":                                     "without spaces",
		S3StorageClassKey + "=GLACIER":                             "archive class",
		S3StorageClassKey + "=deep_archive":                        "archive class",
		StoreURLKey + "=file:///t\n" + S3EncryptionKey + "=sse-s3": "is a directory",
		StoreURLKey + "=file:///t\n" + S3StorageClassKey + "=COLD": "is a directory",
		s3Prefix + "endpont=http://host":                           "unknown configuration key",
	} {
		_, _, err := loadStoreFile(t, text)
		if got := fmt.Sprint(err); !strings.Contains(got, want) || !strings.Contains(got, "line ") || strings.Contains(got, "hunter") {
			t.Errorf("%q: got error %q, want one with the line and %q, and without secrets", text, got, want)
		}
	}
}

func TestStoreSettingsWithoutEffectCauseWarnings(t *testing.T) {
	for text, want := range map[string]string{
		storeEnableKey + "=true\nremote.log.storage.manager.class.name=a.B\nrsm.config.chunk.size=1": "Set " + StoreURLKey,
		StoreURLKey + "=file:///t\n" + S3RegionKey + "=r":                                            "not an s3:// URL",
		StoreURLKey + "=s3://bucket\n" + S3RegionKey + "=r\n" + storeEnableKey + "=true":             "",
		storeEnableKey + "=false": "",
	} {
		_, warnings, err := loadStoreFile(t, text)
		if got := strings.Join(warnings, "\n"); err != nil || !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%q: got warnings %q and error %v, want %q", text, got, err, want)
		}
	}
}

func TestStoreCredentialsAreNotDescribed(t *testing.T) {
	static, _, err := loadStoreFile(t, StoreURLKey+"=s3://bucket", S3AccessKey+"=hunter1", S3SecretKey+"=hunter2", S3SessionTokenKey+"=hunter3")
	if err != nil || static.Node().S3.SecretKey != "hunter2" {
		t.Fatalf("got error %v, want the secret key to be loaded", err)
	}
	for _, entry := range static.Layers(nil, nil).DescribeBroker() {
		if text := fmt.Sprint(entry.Value, entry.Synonyms); strings.Contains(text, "hunter") {
			t.Errorf("%s is described as %s, want it hidden", entry.Key.Name, text)
		}
	}
}

func TestLoadStoreSkipsOnlyTheOtherKeysOfAFile(t *testing.T) {
	file := []Property{{Key: "listeners", Value: "invalid", Shared: true}, {Key: S3RegionKey, Value: "r", Shared: true}}
	if node, err := LoadStore(file); err != nil || node.S3.Region != "r" {
		t.Errorf("got region %q and error %v, want r", node.S3.Region, err)
	}
	if _, err := LoadStore([]Property{{Key: "region", Value: "r", Origin: "--flag"}}); err == nil {
		t.Error("a flag with another key was accepted, want an error")
	}
}

func FuzzParseStoreURL(f *testing.F) {
	f.Add("s3://bucket/a%2Fb/")
	f.Add("file:///a/../b")
	f.Fuzz(func(t *testing.T, text string) {
		got, err := ParseStoreURL(text)
		if err == nil && ((got.Dir == "") == (got.Bucket == "") || strings.Contains("/"+got.Prefix+got.Dir+"/", "/../")) {
			t.Errorf("ParseStoreURL(%q) = %+v, want either a directory or a bucket, without ..", text, got)
		}
	})
}
