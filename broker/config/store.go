package config

import (
	"errors"
	"fmt"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"
)

// The keys that name the object store and describe how to reach it. Errors of the stores refer to
// them.
const (
	StoreURLKey       = storePrefix + "url"
	S3EndpointKey     = s3Prefix + "endpoint"
	S3RegionKey       = s3Prefix + "region"
	S3AddressingKey   = s3Prefix + "addressing.style"
	S3CAFileKey       = s3Prefix + "ca.file"
	S3ChecksumKey     = s3Prefix + "checksum"
	S3EncryptionKey   = s3Prefix + "encryption"
	S3KMSKeyIDKey     = s3Prefix + "kms.key.id"
	S3StorageClassKey = s3Prefix + "storage.class"
	S3AccessKey       = s3Prefix + "access.key"
	S3SecretKey       = s3Prefix + "secret.key"
	S3SessionTokenKey = s3Prefix + "session.token"
	S3ProfileKey      = s3Prefix + "profile"
	S3InstanceRoleKey = s3Prefix + "instance.role.enable"

	storePrefix    = "remote.log.storage."
	storeEnableKey = storePrefix + "system.enable"
	// An unknown key with s3Prefix is an error even in a file, because a misspelled endpoint would
	// send requests to another service.
	s3Prefix = storePrefix + "s3."
)

// S3 configures the client of an s3:// store. In the zero value, everything comes from the
// environment, as in AWS's tools.
type S3 struct {
	Endpoint   string
	Region     string
	Addressing string // "path" or "virtual"; anything else chooses by endpoint
	CAFile     string
	Checksum   string // "crc32c" or "none"; anything else chooses the strongest check that works

	Encryption   string // "sse-s3" or "sse-kms"; anything else leaves it to the bucket
	KMSKeyID     string // only with "sse-kms"
	StorageClass string

	// At most one source of credentials is set: the keys, the profile or the instance role.
	AccessKey    string
	SecretKey    string
	SessionToken string
	Profile      string
	InstanceRole bool
}

// BucketOnlyKey returns the key of a setting that a directory can't honour, or "" if none is set.
func (s S3) BucketOnlyKey() string {
	switch {
	case s.Encryption == "sse-s3" || s.Encryption == "sse-kms":
		return S3EncryptionKey
	case s.StorageClass != "":
		return S3StorageClassKey
	}
	return ""
}

var s3Keys = table(func(s *S3) []Key {
	return []Key{
		{Name: S3EndpointKey, Field: &s.Endpoint, Type: String, Null: true, Rule: endpointRule, Importance: High, Agreement: Own, WhenSet: true,
			Doc: "Address of an S3-compatible service. When unset, it is $AWS_ENDPOINT_URL_S3, $AWS_ENDPOINT_URL or Amazon S3."},
		{Name: S3RegionKey, Field: &s.Region, Type: String, Null: true, Importance: Medium, Agreement: Own, WhenSet: true,
			Doc: "Region of the bucket. When unset, it is $AWS_REGION, $AWS_DEFAULT_REGION or the region that the service reports."},
		{Name: S3AddressingKey, Field: &s.Addressing, Type: String, Default: "auto", Rule: oneOf("auto", "path", "virtual"), Importance: Low, Agreement: Own, WhenSet: true,
			Doc: "Whether requests name the bucket in the path or in the host name (virtual). auto uses the host name for Amazon, Google and Alibaba, and the path otherwise."},
		{Name: S3CAFileKey, Field: &s.CAFile, Type: String, Null: true, Importance: Low, Agreement: Own, WhenSet: true,
			Doc: "PEM file with certificate authorities that are trusted for the endpoint, in addition to the system's. When unset, it is $AWS_CA_BUNDLE."},
		{Name: S3ChecksumKey, Field: &s.Checksum, Type: String, Default: "auto", Rule: oneOf("auto", "crc32c", "none"), Importance: Low, Agreement: Own, WhenSet: true,
			Doc: "Checksum with which the service verifies each upload. auto uses crc32c if the service supports it, and otherwise compares each object's ETag with its MD5 if the service's ETags allow that."},
		{Name: S3EncryptionKey, Field: &s.Encryption, Type: String, Default: "default", Rule: oneOf("default", "sse-s3", "sse-kms"), Importance: Medium, Agreement: Own, WhenSet: true,
			Doc: "Server-side encryption that is requested for each new object: with the service's keys (sse-s3), or with a key of its key management service (sse-kms). default leaves it to the bucket."},
		{Name: S3KMSKeyIDKey, Field: &s.KMSKeyID, Type: String, Null: true, Rule: kmsKeyRule, Importance: Medium, Agreement: Own, WhenSet: true,
			Doc: "Key for sse-kms. When unset, the service uses its default key."},
		{Name: S3StorageClassKey, Field: &s.StorageClass, Type: String, Null: true, Rule: storageClassRule, Importance: Low, Agreement: Own, WhenSet: true,
			Doc: "Storage class of new objects, such as STANDARD_IA. When unset, the service uses its default class."},
		{Name: S3AccessKey, Field: &s.AccessKey, Type: Password, Null: true, Importance: High, Agreement: Own, WhenSet: true,
			Doc: "Access key ID for the object store. If no credentials are set, they come from $AWS_ACCESS_KEY_ID, $AWS_WEB_IDENTITY_TOKEN_FILE or the default profile."},
		{Name: S3SecretKey, Field: &s.SecretKey, Type: Password, Null: true, Importance: High, Agreement: Own, WhenSet: true,
			Doc: "Secret key that belongs to the access key."},
		{Name: S3SessionTokenKey, Field: &s.SessionToken, Type: Password, Null: true, Importance: Low, Agreement: Own, WhenSet: true,
			Doc: "Session token, if the access key is temporary."},
		{Name: S3ProfileKey, Field: &s.Profile, Type: String, Null: true, Importance: Medium, Agreement: Own, WhenSet: true,
			Doc: "Profile in ~/.aws/credentials or ~/.aws/config that supplies the credentials for the object store."},
		{Name: S3InstanceRoleKey, Field: &s.InstanceRole, Type: Boolean, Default: "false", Importance: Medium, Agreement: Own, WhenSet: true,
			Doc: "Uses the role of the EC2 instance, ECS task or EKS pod. Only with this setting does a node contact the cloud's metadata service."},
		{Name: storeEnableKey, Type: Boolean, Null: true, Importance: Low, Agreement: Own, Internal: true,
			Doc: "Not needed: remote.log.storage.url enables tiered storage. false together with that key is an error."},
	}
})

// StoreURL is a parsed value of remote.log.storage.url. Either Dir or Bucket is set.
type StoreURL struct {
	Dir    string // absolute, with forward slashes
	Bucket string
	Prefix string // empty, or ends with "/"
}

const storeURLForms = "file:///directory or s3://bucket/prefix"

var bucketName = lazyRegexp(`^[A-Za-z0-9][A-Za-z0-9._-]{1,61}[A-Za-z0-9]$`)

// ParseStoreURL parses the URL of an object store. The error does not quote the URL, which may
// contain a password.
func ParseStoreURL(text string) (StoreURL, error) {
	scheme, rest, found := strings.Cut(text, "://")
	switch scheme = strings.ToLower(scheme); {
	case strings.Contains(rest, "@") && !(scheme == "file" && strings.HasPrefix(rest, "/")):
		return StoreURL{}, fmt.Errorf("the URL must not contain credentials: set %s and %s", S3AccessKey, S3SecretKey)
	case scheme == "http" || scheme == "https":
		return StoreURL{}, fmt.Errorf("use s3://bucket/prefix, and put the service's address in %s", S3EndpointKey)
	case !found || scheme != "file" && scheme != "s3":
		return StoreURL{}, errors.New("the URL must be " + storeURLForms)
	case strings.ContainsAny(rest, "?#"):
		return StoreURL{}, errors.New("the URL must not contain ? or #: options are separate keys, " + s3Prefix + "*")
	}
	host, name, _ := strings.Cut(rest, "/")
	name, err := url.PathUnescape(name)
	if err != nil || strings.ContainsFunc(name, func(r rune) bool { return r < ' ' }) {
		return StoreURL{}, errors.New("the path has a control character or an invalid escape: write % as %25")
	}
	if scheme == "file" {
		return parseDirURL(host, name)
	}
	return parseBucketURL(host, name)
}

func parseDirURL(host, name string) (StoreURL, error) {
	if host != "" && host != "localhost" {
		return StoreURL{}, errors.New("the directory must be absolute, so the URL has three slashes: file:///directory")
	}
	dir := path.Clean("/" + name)
	if dir == "/" {
		return StoreURL{}, errors.New("the URL names no directory")
	}
	return StoreURL{Dir: dir}, nil
}

func parseBucketURL(bucket, prefix string) (StoreURL, error) {
	if strings.Contains(bucket, ":") {
		return StoreURL{}, fmt.Errorf("s3:// must be followed by the bucket; the service's address belongs in %s", S3EndpointKey)
	}
	if !bucketName().MatchString(bucket) {
		return StoreURL{}, errors.New("the bucket's name must be 3 to 63 letters, digits, dots, hyphens or underscores")
	}
	if prefix == "" {
		return StoreURL{Bucket: bucket}, nil
	}
	prefix = strings.TrimSuffix(prefix, "/")
	if slices.ContainsFunc(strings.Split(prefix, "/"), func(e string) bool { return e == "" || e == "." || e == ".." }) {
		return StoreURL{}, errors.New(`the prefix must not contain "//", "." or ".." as a path element`)
	}
	return StoreURL{Bucket: bucket, Prefix: prefix + "/"}, nil
}

// ParseEndpoint parses the address of an S3-compatible service. The error does not quote it.
func ParseEndpoint(text string) (*url.URL, error) {
	if strings.Contains(text, "@") {
		return nil, fmt.Errorf("the address must not contain credentials: set %s and %s", S3AccessKey, S3SecretKey)
	}
	endpoint, err := url.Parse(text)
	if err != nil || endpoint.Scheme != "http" && endpoint.Scheme != "https" || endpoint.Hostname() == "" {
		return nil, errors.New("the address must be https://HOST[:PORT] or http://HOST[:PORT]")
	}
	if _, err := strconv.ParseUint(endpoint.Port(), 10, 16); err != nil && endpoint.Port() != "" {
		return nil, errors.New("the port must be at most 65535")
	}
	if strings.Trim(endpoint.Path, "/") != "" || strings.ContainsAny(text, "?#") {
		return nil, fmt.Errorf("the address must not have a path or a query: the bucket belongs in %s", StoreURLKey)
	}
	return endpoint, nil
}

var (
	storeURLRule = parsedBy(storeURLForms, ParseStoreURL)
	endpointRule = parsedBy("https://HOST[:PORT] or http://HOST[:PORT]", ParseEndpoint)

	kmsKeyRule       = parsedBy("a key's ID, alias or ARN", parseHeaderWord)
	storageClassRule = parsedBy("a class other than GLACIER and DEEP_ARCHIVE", parseStorageClass)
)

// parseHeaderWord accepts text that can be sent in an HTTP header as it is.
func parseHeaderWord(text string) (string, error) {
	if strings.ContainsFunc(text, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return "", errors.New("it must be printable ASCII without spaces")
	}
	return text, nil
}

// parseStorageClass accepts unknown classes, because services define their own.
func parseStorageClass(text string) (string, error) {
	if strings.EqualFold(text, "GLACIER") || strings.EqualFold(text, "DEEP_ARCHIVE") {
		return "", errors.New("objects of an archive class can't be read without being restored first: use a class with immediate access, such as GLACIER_IR")
	}
	return parseHeaderWord(text)
}

// parsedBy allows the empty string, and the strings that parse accepts.
func parsedBy[T any](text string, parse func(string) (T, error)) Rule {
	return Rule{text, func(value any) string {
		if _, err := parse(value.(string)); err != nil && value != "" {
			return err.Error()
		}
		return ""
	}}
}

// checkStore rejects contradictory settings of the object store.
func (l Layers) checkStore(n *Node) error {
	location, _ := ParseStoreURL(n.Tiering.URL)
	switch s := n.S3; {
	case l.Static[storeEnableKey] == "false" && n.Tiering.URL != "":
		return invalid(storeEnableKey, "it is false, but %s enables tiered storage: remove one of them", StoreURLKey)
	case s.KMSKeyID != "" && s.Encryption != "sse-kms":
		return invalid(S3KMSKeyIDKey, "it needs %s=sse-kms", S3EncryptionKey)
	case location.Dir != "" && s.BucketOnlyKey() != "":
		return invalid(s.BucketOnlyKey(), "it needs an s3:// store, but %s is a directory", StoreURLKey)
	case s.AccessKey != "" && s.SecretKey == "":
		return invalid(S3AccessKey, "%s must be set too", S3SecretKey)
	case s.AccessKey == "" && s.SecretKey != "":
		return invalid(S3SecretKey, "%s must be set too", S3AccessKey)
	case s.AccessKey == "" && s.SessionToken != "":
		return invalid(S3SessionTokenKey, "%s and %s must be set too", S3AccessKey, S3SecretKey)
	case s.AccessKey != "" && s.Profile != "":
		return invalid(S3ProfileKey, "%s is set too: choose one source of credentials", S3AccessKey)
	case s.InstanceRole && (s.AccessKey != "" || s.Profile != ""):
		return invalid(S3InstanceRoleKey, "%s or %s is set too: choose one source of credentials", S3AccessKey, S3ProfileKey)
	}
	return nil
}

// storeWarnings reports settings of the object store that have no effect. Kafka's switch without a
// URL is not an error, so that a node starts with the file of a Kafka broker that has a plug-in.
func (s *Static) storeWarnings() (warnings []string) {
	if s.values[storeEnableKey] == "true" && s.node.Tiering.URL == "" {
		warnings = append(warnings, fmt.Sprintf("%s has no effect, and topics can't be tiered: Kafka's storage plug-ins cannot be loaded. Set %s to %s",
			storeEnableKey, StoreURLKey, storeURLForms))
	}
	if location, _ := ParseStoreURL(s.node.Tiering.URL); location.Bucket == "" && s.node.S3 != (S3{Addressing: "auto", Checksum: "auto", Encryption: "default"}) {
		warnings = append(warnings, fmt.Sprintf("the keys %s* have no effect, because %s is not an s3:// URL", s3Prefix, StoreURLKey))
	}
	return warnings
}

// LoadStore validates the settings of the object store for a command, and returns a configuration
// in which only they are set. It skips the other keys of a file, so that a broker's file can be
// used.
func LoadStore(settings []Property) (Node, error) {
	var own []Property
	for _, p := range settings {
		switch {
		case strings.HasPrefix(p.Key, storePrefix):
			own = append(own, p)
		case !p.Shared && !strings.HasPrefix(p.Key, ProvidersKey):
			return Node{}, fmt.Errorf("%s: the key must start with %s", p.Origin, storePrefix)
		}
	}
	static, _, err := Load(own)
	if err != nil {
		return Node{}, err
	}
	return static.Node(), nil
}
