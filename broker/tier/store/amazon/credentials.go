package amazon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"

	"odradek/broker/base/textfile"
	"odradek/broker/config"
)

// source is where credentials come from.
type source struct {
	name     string // for errors
	retrieve func(*credentials.CredContext) (credentials.Value, error)
}

// StoreKeyring returns the credentials of an object store. It reaches token services through transport.
func StoreKeyring(settings config.S3, region string, transport http.RoundTripper) *Keyring {
	return newKeyring(chooseSource(settings, region), transport)
}

// chooseSource returns the one source of credentials that the settings or the environment select.
// If it fails, no other is tried: a node must not change its identity because of a fault.
func chooseSource(settings config.S3, region string) source {
	switch {
	case settings.AccessKey != "":
		return static(config.S3AccessKey+" and "+config.S3SecretKey, settings.AccessKey, settings.SecretKey, settings.SessionToken)
	case settings.Profile != "":
		return profile(Setting{settings.Profile, config.S3ProfileKey})
	case settings.InstanceRole:
		return instanceRole(config.S3InstanceRoleKey, region, directTransport())
	}
	return environment(region, fmt.Sprintf("%s and %s, or $AWS_ACCESS_KEY_ID and $AWS_SECRET_ACCESS_KEY, or %s=true", config.S3AccessKey, config.S3SecretKey, config.S3InstanceRoleKey))
}

// directTransport uses no proxy, which could not reach the metadata service.
func directTransport() http.RoundTripper { return &http.Transport{DisableKeepAlives: true} }

// environment returns the source that AWS's variables select, or else the default profile. choices
// tells the user what to set if there is neither.
func environment(region, choices string) source {
	switch {
	case os.Getenv("AWS_ACCESS_KEY_ID") != "" || os.Getenv("AWS_SECRET_ACCESS_KEY") != "":
		return static("$AWS_ACCESS_KEY_ID and $AWS_SECRET_ACCESS_KEY", os.Getenv("AWS_ACCESS_KEY_ID"), os.Getenv("AWS_SECRET_ACCESS_KEY"), os.Getenv("AWS_SESSION_TOKEN"))
	case os.Getenv("AWS_WEB_IDENTITY_TOKEN_FILE") != "":
		return webIdentity(region)
	case os.Getenv("AWS_PROFILE") != "":
		return profile(Setting{os.Getenv("AWS_PROFILE"), "$AWS_PROFILE"})
	}
	fallback := profile(Setting{"default", "no credentials are set"})
	return source{fallback.name, func(c *credentials.CredContext) (credentials.Value, error) {
		value, err := fallback.retrieve(c)
		if err != nil {
			err = fmt.Errorf("%w; set %s", err, choices)
		}
		return value, err
	}}
}

// instanceRole is the only source that contacts the metadata service. key is the setting that enabled it.
func instanceRole(key, region string, transport http.RoundTripper) source {
	if os.Getenv("AWS_WEB_IDENTITY_TOKEN_FILE") != "" {
		return webIdentity(region) // the provider would do the same, but always ask Amazon's STS
	}
	role := &credentials.IAM{Region: region, Client: &http.Client{Transport: transport}}
	// The provider would also use this endpoint in place of a container's.
	if os.Getenv("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI")+os.Getenv("AWS_CONTAINER_CREDENTIALS_FULL_URI") == "" {
		role.Endpoint = strings.TrimSuffix(os.Getenv("AWS_EC2_METADATA_SERVICE_ENDPOINT"), "/")
	}
	return source{"the instance role (" + key + ")", role.RetrieveWithCredContext}
}

func static(name, accessKey, secretKey, token string) source {
	return source{name, func(*credentials.CredContext) (credentials.Value, error) {
		return credentials.Value{AccessKeyID: strings.TrimSpace(accessKey), SecretAccessKey: strings.TrimSpace(secretKey), SessionToken: strings.TrimSpace(token)}, nil
	}}
}

// profile reads a profile of AWS's shared configuration files.
func profile(name Setting) source {
	return source{fmt.Sprintf("the AWS profile %q (%s)", name.Value, name.Name), func(c *credentials.CredContext) (credentials.Value, error) {
		settings := profileSettings(name.Value)
		if settings["role_arn"] != "" {
			// Its other credentials would be those of another identity.
			return credentials.Value{}, errors.New("profiles with a role_arn are not supported: assume the role in a credential_process, or use web identity")
		}
		if command := credentialProcess(settings); command != "" {
			return runProcess(c.Context, command)
		}
		value, err := (&credentials.FileAWSCredentials{Profile: name.Value}).RetrieveWithCredContext(c)
		var unreadable *fs.PathError
		switch {
		case err == nil && value.AccessKeyID == "":
			err = errors.New("it has no aws_access_key_id, credential_process or SSO role")
		case err == nil || errors.As(err, &unreadable):
		case strings.HasSuffix(err.Error(), "does not exist"):
			err = errors.New("there is no such profile")
		default:
			// The parser's errors go on to quote the offending line, which may hold the secret key.
			if at := strings.IndexAny(err.Error(), `:"`); at >= 0 {
				err = errors.New(strings.TrimSpace(err.Error()[:at]))
			}
		}
		return value, err
	}}
}

// webIdentity exchanges a token, such as that of a Kubernetes service account, for temporary keys.
// It reads the file for every exchange, because the token is rotated.
func webIdentity(region string) source {
	file, role, endpoint := os.Getenv("AWS_WEB_IDENTITY_TOKEN_FILE"), os.Getenv("AWS_ROLE_ARN"), stsEndpoint(region)
	name := fmt.Sprintf("web identity at %s ($AWS_WEB_IDENTITY_TOKEN_FILE and $AWS_ROLE_ARN)", config.RedactURL(endpoint))
	// The name is part of the identity, which Amazon MSK lets no re-authentication change.
	session := cmp.Or(os.Getenv("AWS_ROLE_SESSION_NAME"), fmt.Sprint("odradek-", time.Now().UnixNano()))
	return source{name, func(c *credentials.CredContext) (credentials.Value, error) {
		content, err := os.ReadFile(file)
		if err == nil {
			content, err = textfile.Decode(content)
		}
		if err != nil {
			return credentials.Value{}, err
		}
		token := strings.TrimSpace(string(content))
		exchange := &credentials.STSWebIdentity{STSEndpoint: endpoint, RoleARN: role, GetWebIDTokenExpiry: func() (*credentials.WebIdentityToken, error) {
			return &credentials.WebIdentityToken{Token: token}, nil
		}}
		client := *c.Client
		client.Transport = sessionNamer{client.Transport, session}
		exchange.Client = &client
		value, err := exchange.RetrieveWithCredContext(c)
		if err != nil && !errors.Is(err, context.DeadlineExceeded) {
			err = errors.New(redact(config.WithoutURL(err).Error(), token))
		}
		return value, err
	}}
}

// sessionNamer sets the session's name in requests to STS, for which the provider has no option.
type sessionNamer struct {
	next http.RoundTripper
	name string
}

func (n sessionNamer) RoundTrip(r *http.Request) (*http.Response, error) {
	defer r.Body.Close()
	named := r.Clone(r.Context())
	if err := named.ParseForm(); err != nil {
		return nil, err
	}
	named.PostForm.Set("RoleSessionName", n.name)
	body := named.PostForm.Encode()
	named.Body, named.ContentLength, named.GetBody = io.NopCloser(strings.NewReader(body)), int64(len(body)), nil
	return n.next.RoundTrip(named)
}

func stsEndpoint(region string) string {
	return cmp.Or(os.Getenv("AWS_ENDPOINT_URL_STS"), os.Getenv("AWS_ENDPOINT_URL"), Endpoint("sts", region))
}
