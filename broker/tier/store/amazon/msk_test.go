package amazon

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/twmb/franz-go/pkg/sasl"

	"odradek/broker/base/testutil"
	"odradek/broker/config"
)

// amazonLogin has the fields of Amazon's library aws-msk-iam-auth 2.4.0, and the signature that botocore
// 1.45.15 computes for them, with the credentials of the test and at the start of a synctest bubble.
const amazonLogin = `{"x-amz-date":"20000101T000000Z",
"x-amz-signedheaders":"host",
"x-amz-signature":"744c683f3e5e2b3116468c6ad6f12beaf712c4a114cb5c782451aa6d85ef29cf",
"host":"b-1.demo.a1b2c3.c2.kafka.eu-central-1.amazonaws.com",
"action":"kafka-cluster:Connect",
"x-amz-expires":"900",
"x-amz-security-token":"token/with+odd= ~*chars",
"version":"2020_10_22",
"x-amz-algorithm":"AWS4-HMAC-SHA256",
"x-amz-credential":"AKIDEXAMPLE/20000101/eu-central-1/kafka-cluster/aws4_request",
"user-agent":"odradek"}`

func logIn(t *testing.T, m sasl.Mechanism) (fields map[string]string) {
	t.Helper()
	_, message, err := m.Authenticate(t.Context(), "b-1.demo.a1b2c3.c2.kafka.eu-central-1.amazonaws.com:9098")
	testutil.Must(t, err)
	testutil.Must(t, json.Unmarshal(message, &fields))
	return fields
}

func TestMSKLoginEqualsThatOfAmazonsLibrary(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", "not-of-the-profile")
	setFile(t, "AWS_CONFIG_FILE", "")
	setFile(t, "AWS_SHARED_CREDENTIALS_FILE", "[msk]\naws_access_key_id=AKIDEXAMPLE\naws_secret_access_key=secret/key+1\naws_session_token=token/with+odd= ~*chars")
	synctest.Test(t, func(t *testing.T) {
		m, err := MSKMechanism(config.IAM{Profile: "msk"})
		testutil.Must(t, err)
		var want map[string]string
		testutil.Must(t, json.Unmarshal([]byte(amazonLogin), &want))
		if got := logIn(t, m); !maps.Equal(got, want) {
			t.Errorf("got the login %v, want %v", got, want)
		}
	})
}

func TestMSKLoginWaitsForARenewalThatIsDue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var issued atomic.Int32
		m := newKeyring(source{"a test", func(*credentials.CredContext) (credentials.Value, error) {
			time.Sleep(time.Second)
			if issued.Load() == 2 {
				return credentials.Value{}, errors.New("the token service is down")
			}
			return credentials.Value{AccessKeyID: fmt.Sprint(issued.Add(1)), SecretAccessKey: "s", Expiration: time.Now().Add(time.Hour)}, nil
		}}, nil).mechanism()
		for _, want := range []string{"1/", "2/", "2/"} {
			if got := logIn(t, m)["x-amz-credential"]; !strings.HasPrefix(got, want) {
				t.Errorf("logged in with %s, want the key %s", got, want)
			}
			time.Sleep(59 * time.Minute)
		}
	})
}
