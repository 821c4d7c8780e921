package amazon

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"

	"odradek/broker/base/testutil"
	"odradek/broker/config"
)

// No test may set InstanceRole, which would contact the cloud's metadata address. Tests call instanceRole
// with the transport onlyHost instead.

func TestMain(m *testing.M) {
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "AWS_") {
			os.Unsetenv(name)
		}
	}
	m.Run()
}

// setFile makes an environment variable name a new file.
func setFile(t *testing.T, variable, content string) {
	file := filepath.Join(t.TempDir(), "file")
	testutil.Must(t, os.WriteFile(file, []byte(content), 0o600))
	t.Setenv(variable, file)
}

func respond(body string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, body) }
}

func TestWebIdentityKeepsItsSessionName(t *testing.T) {
	names := make(chan string, 2)
	sts := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		names <- r.PostFormValue("RoleSessionName")
		fmt.Fprint(w, `<AssumeRoleWithWebIdentityResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/"><AssumeRoleWithWebIdentityResult><Credentials>`+
			`<AccessKeyId>a</AccessKeyId><SecretAccessKey>s</SecretAccessKey></Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>`)
	}))
	defer sts.Close()
	t.Setenv("AWS_ENDPOINT_URL_STS", sts.URL)
	t.Setenv("AWS_ROLE_ARN", "the-role")
	setFile(t, "AWS_WEB_IDENTITY_TOKEN_FILE", "token")
	for _, configured := range []string{"kafka-1", ""} {
		t.Setenv("AWS_ROLE_SESSION_NAME", configured)
		keys := newKeyring(webIdentity(""), onlyHost(sts.Listener.Addr().String()))
		testutil.Must(t, errors.Join(keys.renew(), keys.renew()))
		if first, second := <-names, <-names; first != second || !strings.HasPrefix(first, configured) {
			t.Errorf("with the name %q, the sessions are named %q and %q", configured, first, second)
		}
	}
}

// onlyHost is a transport that fails without opening a connection unless a request is for this host.
type onlyHost string

func (host onlyHost) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Host != string(host) {
		return nil, errors.New("the request is not for the mock")
	}
	return (&http.Transport{DisableKeepAlives: true}).RoundTrip(r)
}

func TestInstanceRoleUsesTheConfiguredMetadataService(t *testing.T) {
	routes := http.NewServeMux()
	routes.Handle("PUT /latest/api/token", respond("token"))
	routes.Handle("GET /latest/meta-data/iam/security-credentials/{$}", respond("role"))
	routes.Handle("GET /latest/meta-data/iam/security-credentials/role", respond(`{"Code":"Success","AccessKeyId":"from-mock","SecretAccessKey":"s"}`))
	mock := httptest.NewServer(routes)
	defer mock.Close()
	t.Setenv("AWS_EC2_METADATA_SERVICE_ENDPOINT", mock.URL+"/")
	transport := onlyHost(mock.Listener.Addr().String())
	keys := newKeyring(instanceRole(config.S3InstanceRoleKey, "", transport), transport)
	if err := keys.Ensure(t.Context(), 0); err != nil || keys.current.Load().AccessKeyID != "from-mock" {
		t.Errorf("got the key %q and error %v, want that of the mock", keys.current.Load().AccessKeyID, err)
	}
}

func TestCredentialsAreRenewedWithoutDelayingRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var issued atomic.Int32
		var hangs atomic.Bool
		keys := newKeyring(source{"a test", func(c *credentials.CredContext) (credentials.Value, error) {
			if hangs.Load() {
				<-c.Context.Done()
				return credentials.Value{}, c.Context.Err()
			}
			return credentials.Value{AccessKeyID: fmt.Sprint(issued.Add(1)), SecretAccessKey: "s", Expiration: time.Now().Add(time.Hour)}, nil
		}}, nil)
		expectKey := func(after time.Duration, want string) {
			t.Helper()
			time.Sleep(after)
			start := time.Now()
			testutil.Must(t, keys.Ensure(t.Context(), 0))
			synctest.Wait()
			if got, _ := keys.signer.GetWithContext(nil); got.AccessKeyID != want || time.Since(start) > 0 {
				t.Fatalf("got key %q after %v, want %q immediately", got.AccessKeyID, time.Since(start), want)
			}
		}
		expectKey(0, "1")
		expectKey(29*time.Minute, "1")
		expectKey(2*time.Minute, "2")
		hangs.Store(true)
		expectKey(40*time.Minute, "2")
		expectKey(time.Minute, "2")

		time.Sleep(20 * time.Minute)
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, cancel)
		if err := keys.Ensure(ctx, 0); !errors.Is(err, context.Canceled) {
			t.Errorf("with expired credentials and a hanging source, got error %v, want context.Canceled", err)
		}
		hangs.Store(false)
		expectKey(renewTimeout, "3")
	})
}

func TestRenewalAbandonsSourceThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var calls atomic.Int32
		k := newKeyring(source{"a process", func(*credentials.CredContext) (credentials.Value, error) {
			if calls.Add(1) == 1 {
				<-t.Context().Done()
			}
			return credentials.Value{AccessKeyID: "key", SecretAccessKey: "secret"}, nil
		}}, nil)
		if err := k.Ensure(t.Context(), 0); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("the first renewal returned %v, want a timeout", err)
		}
		testutil.Must(t, k.Ensure(t.Context(), 0))
	})
}
