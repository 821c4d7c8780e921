package s3store

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"odradek/broker/base/testutil"
	"odradek/broker/config"
	"odradek/broker/tier/store"
	"odradek/broker/tier/store/s3store/s3test"
)

// No test may set InstanceRole, which would contact the cloud's metadata address.

// setFile makes an environment variable name a new file.
func setFile(t *testing.T, variable, content string) {
	file := filepath.Join(t.TempDir(), "file")
	testutil.Must(t, os.WriteFile(file, []byte(content), 0o600))
	t.Setenv(variable, file)
}

// setWebIdentity sets up a token, and a service that exchanges it for the access key "from-sts".
func setWebIdentity(t *testing.T, token string) {
	sts := serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if got := r.PostFormValue("WebIdentityToken"); got != "valid" || r.PostFormValue("RoleArn") != "the-role" {
			respond(400, `<ErrorResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/"><Error><Code>InvalidIdentityToken</Code>`+
				`<Message>rejected `+got+`</Message></Error></ErrorResponse>`)(w, r)
			return
		}
		fmt.Fprintf(w, `<AssumeRoleWithWebIdentityResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/"><AssumeRoleWithWebIdentityResult><Credentials>`+
			`<AccessKeyId>from-sts</AccessKeyId><SecretAccessKey>s</SecretAccessKey><SessionToken>token-from-sts</SessionToken><Expiration>%s</Expiration>`+
			`</Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>`, time.Now().Add(time.Hour).Format(time.RFC3339))
	}))
	t.Setenv("AWS_ENDPOINT_URL_STS", sts.URL)
	t.Setenv("AWS_ROLE_ARN", "the-role")
	setFile(t, "AWS_WEB_IDENTITY_TOKEN_FILE", token+"\n")
}

func profileText(name string) string {
	return fmt.Sprintf("[%s]\r\naws_access_key_id = from-%[1]s\r\naws_secret_access_key = s\r\naws_session_token = token-from-%[1]s\r\n", name)
}

func TestEachSourceOfCredentialsOverridesThePreviousOnes(t *testing.T) {
	service := serve(t, s3test.Handler(t))
	settings := config.S3{Endpoint: service.URL}
	t.Setenv("AWS_REGION", "eu-test-2")
	for _, step := range []struct {
		key string
		add func()
	}{
		{"from-default", func() {
			setFile(t, "AWS_SHARED_CREDENTIALS_FILE", profileText("default")+profileText("variable")+profileText("setting"))
		}},
		{"from-variable", func() { t.Setenv("AWS_PROFILE", "variable") }},
		{"from-sts", func() { setWebIdentity(t, "valid") }},
		{"from-environment", func() {
			t.Setenv("AWS_ACCESS_KEY_ID", "from-environment")
			t.Setenv("AWS_SECRET_ACCESS_KEY", "s")
			t.Setenv("AWS_SESSION_TOKEN", "token-from-environment")
		}},
		{"from-setting", func() { settings.Profile = "setting" }},
		{"from-keys", func() {
			settings.AccessKey, settings.SecretKey, settings.SessionToken = "from-keys", "s", "token-from-keys"
		}},
	} {
		step.add()
		testutil.Must(t, store.PutBytes(t.Context(), newStore(t, "", settings), step.key, []byte("x")))
		header := service.take()[0].Header
		signature, token := header.Get("Authorization"), header.Get("X-Amz-Security-Token")
		if !strings.Contains(signature, "Credential="+step.key+"/") || !strings.Contains(signature, "/eu-test-2/") || token != "token-"+step.key {
			t.Errorf("the request has the signature %q and the token %q, want those of %s in eu-test-2", signature, token, step.key)
		}
	}
}

func TestFailingSourceOfCredentialsIsNotReplaced(t *testing.T) {
	for name, c := range map[string]struct {
		set  func(t *testing.T)
		want string
	}{
		"none":            {func(t *testing.T) { setFile(t, "AWS_SHARED_CREDENTIALS_FILE", "") }, "set " + config.S3AccessKey},
		"half of a key":   {func(t *testing.T) { t.Setenv("AWS_ACCESS_KEY_ID", "id") }, "$AWS_SECRET_ACCESS_KEY"},
		"unknown profile": {func(t *testing.T) { t.Setenv("AWS_PROFILE", "other") }, `"other" ($AWS_PROFILE): there is no such profile`},
		"malformed file":  {func(t *testing.T) { setFile(t, "AWS_SHARED_CREDENTIALS_FILE", "[default]\n"+secretKey+"\n") }, "delimiter not found"},
		"profile with a role": {func(t *testing.T) {
			setFile(t, "AWS_CONFIG_FILE", "[default]\nrole_arn = other\nsource_profile = default\n")
		}, "role_arn"},
		"rejected token": {func(t *testing.T) { setWebIdentity(t, sessionToken) }, "rejected [hidden]"},
		"missing token": {func(t *testing.T) {
			setWebIdentity(t, "valid")
			testutil.Must(t, os.Remove(os.Getenv("AWS_WEB_IDENTITY_TOKEN_FILE")))
		}, "$AWS_WEB_IDENTITY_TOKEN_FILE"},
	} {
		t.Run(name, func(t *testing.T) {
			setFile(t, "AWS_SHARED_CREDENTIALS_FILE", profileText("default"))
			c.set(t)
			service := serve(t, s3test.Handler(t))
			for call, err := range callAll(t.Context(), newStore(t, "", config.S3{Endpoint: service.URL})) {
				expectError(t, call, err, c.want)
			}
			if got := len(service.take()); got > 0 {
				t.Errorf("the store received %d requests, want none without credentials", got)
			}
		})
	}
}
