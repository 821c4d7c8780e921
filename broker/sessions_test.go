package broker

import (
	"context"
	"encoding/base64"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	clientsasl "github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"odradek/broker/base/testutil"
	"odradek/broker/config"
	"odradek/broker/metadata"
	"odradek/broker/protocol/clientload"
	"odradek/broker/sasl"
)

// sessionTest has a node with the SCRAM users ann and bob, and the PLAIN users pat and sam.
type sessionTest struct {
	*testCluster
	ctx   context.Context
	admin *kadm.Client
}

func withSessions(t *testing.T, test func(t *testing.T, s sessionTest)) {
	synctest.Test(t, func(t *testing.T) {
		c := startWithUsers(t, `user_pat="old" user_sam="old"`,
			config.Property{Key: "sasl.enabled.mechanisms", Value: "PLAIN,SCRAM-SHA-256"},
			config.Property{Key: "delegation.token.secret.key", Value: "secret"},
			config.Property{Key: "broker.session.timeout.ms", Value: "60000"}, config.Property{Key: "broker.heartbeat.interval.ms", Value: "20000"})
		s := sessionTest{c, t.Context(), kadm.NewClient(c.client(kgo.SeedBrokers("node1:9092")))}
		for _, user := range []string{"ann", "bob"} {
			setPassword(s.ctx, t, s.admin, user, kadm.ScramSha256, "old")
		}
		test(t, s)
	})
}

func oldScram(user string) clientsasl.Mechanism {
	return scram.Auth{User: user, Pass: "old"}.AsSha256Mechanism()
}

func oldPlain(user string) clientsasl.Mechanism {
	return plain.Auth{User: user, Pass: "old"}.AsMechanism()
}

// connect returns a broker to which a client has an authenticated connection.
func (s sessionTest) connect(mechanism clientsasl.Mechanism) *kgo.Broker {
	b := s.client(kgo.SeedBrokers("node1:9094"), kgo.SASL(mechanism), kgo.ConnIdleTimeout(15*time.Minute)).SeedBrokers()[0]
	s.wantServed("at first", true, b)
	return b
}

func (s sessionTest) wantServed(when string, want bool, sessions ...*kgo.Broker) {
	s.t.Helper()
	synctest.Wait()
	for i, b := range sessions {
		if _, err := b.Request(s.ctx, kmsg.NewPtrMetadataRequest()); (err == nil) != want {
			s.t.Errorf("%s: session %d got error %v, want it served: %t", when, i, err, want)
		}
	}
}

func (s sessionTest) setPlainUsers(users string) {
	property := usersInFile(users)
	results, err := s.admin.AlterBrokerConfigs(s.ctx, []kadm.AlterConfig{{Name: property.Key, Value: &property.Value}}, 1)
	testutil.Must(s.t, err)
	testutil.Must(s.t, results[0].Err)
}

func TestDeletingAUserEndsItsSessions(t *testing.T) {
	withSessions(t, func(t *testing.T, s sessionTest) {
		ann, bob, pat, sam := s.connect(oldScram("ann")), s.connect(oldScram("bob")), s.connect(oldPlain("pat")), s.connect(oldPlain("sam"))
		delegate := func(owner *kgo.Broker) *kgo.Broker {
			token, err := kmsg.NewPtrCreateDelegationTokenRequest().RequestWith(s.ctx, owner)
			testutil.Must(t, err)
			return s.connect(scram.Auth{User: token.TokenID, Pass: base64.StdEncoding.EncodeToString(token.HMAC), IsToken: true}.AsSha256Mechanism())
		}
		forAnn, forBob := delegate(ann), delegate(bob)

		deleted, err := s.admin.AlterUserSCRAMs(s.ctx, []kadm.DeleteSCRAM{{User: "ann", Mechanism: kadm.ScramSha256}}, nil)
		testutil.Must(t, err)
		testutil.Must(t, deleted.Error())
		s.wantServed("after deleting ann", false, ann, forAnn)
		s.setPlainUsers(`user_sam="old"`)
		s.wantServed("after deleting pat", false, pat)
		s.wantServed("other users", true, bob, forBob, sam)
	})
}

func TestOldPasswordsSessionsEndAfterTheGrace(t *testing.T) {
	withSessions(t, func(t *testing.T, s sessionTest) {
		ann, bob, pat := s.connect(oldScram("ann")), s.connect(oldScram("bob")), s.connect(oldPlain("pat"))
		setPassword(s.ctx, t, s.admin, "ann", kadm.ScramSha256, "new")
		s.setPlainUsers(`user_pat="new"`)
		synctest.Wait()
		moved := s.connect(scram.Auth{User: "ann", Pass: "new"}.AsSha256Mechanism())
		for range 3 {
			time.Sleep(sasl.PasswordGrace/3 - time.Second)
			s.wantServed("during the grace", true, ann, bob, pat, moved)
		}
		time.Sleep(10 * time.Second)
		s.wantServed("after the grace", false, ann, pat)
		s.wantServed("current passwords", true, bob, moved)
	})
}

func TestRotatedPasswordLogsInOnlyDuringTheGrace(t *testing.T) {
	withSessions(t, func(t *testing.T, s sessionTest) {
		for _, user := range []string{"ann", "bob"} {
			old := s.brokers[1].controller.Image().Credential(metadata.ScramUser{Name: user, Mechanism: int8(kadm.ScramSha256)})
			salted, err := sasl.SHA256.Salted("new", old.Salt, old.Iterations)
			testutil.Must(t, err)
			altered, err := s.admin.AlterUserSCRAMs(s.ctx, nil, []kadm.UpsertSCRAM{{User: user, Mechanism: kadm.ScramSha256, Iterations: old.Iterations, Salt: old.Salt, SaltedPassword: salted}})
			testutil.Must(t, errors.Join(err, altered.Error()))
		}
		setPassword(s.ctx, t, s.admin, "bob", kadm.ScramSha256, "chosen")
		time.Sleep(sasl.PasswordGrace - time.Minute)
		if _, stored := s.brokers[1].controller.Image().FormerCredential(metadata.ScramUser{Name: "ann", Mechanism: int8(kadm.ScramSha256)}); !stored {
			t.Error("the old credential is not in the metadata, so a node that restarts would reject it")
		}
		logIn := func(user string) *kgo.Broker {
			return s.client(kgo.SeedBrokers("node1:9094"), kgo.SASL(oldScram(user))).SeedBrokers()[0]
		}
		s.wantServed("after another change", false, logIn("bob"))
		late, moved := s.connect(oldScram("ann")), s.connect(scram.Auth{User: "ann", Pass: "new"}.AsSha256Mechanism())
		_, err := s.brokers[1].Identify(Credentials{User: "ann", Password: "old"})
		testutil.Must(t, err)
		time.Sleep(2 * time.Minute)
		s.wantServed("after the grace", false, late, logIn("ann"))
		s.wantServed("the new password", true, moved)
	})
}

func TestFailedLoginsAreCountedByUser(t *testing.T) {
	withSessions(t, func(t *testing.T, s sessionTest) {
		for _, mechanism := range []clientsasl.Mechanism{
			scram.Auth{User: "ann", Pass: "wrong"}.AsSha256Mechanism(), oldScram("gone"), plain.Auth{User: "pat", Pass: "wrong"}.AsMechanism(),
		} {
			s.wantServed("with a wrong password", false, s.client(kgo.SeedBrokers("node1:9094"), kgo.SASL(mechanism)).SeedBrokers()[0])
		}
		// The registry and the console:
		_, _ = s.brokers[1].Identify(Credentials{User: "reader", Password: "wrong"})
		_, _ = s.brokers[1].Entrance(Credentials{User: "viewer", Password: "wrong"})
		_, _ = s.brokers[1].Identify(Credentials{})
		var users []string
		for _, r := range s.brokers[1].clients.Rejections.Latest(time.Now()) {
			if r.Reason == clientload.FailedLogin {
				users = append(users, r.User)
			}
		}
		if want := []string{"viewer", "reader", "pat", "gone", "ann"}; !slices.Equal(users, want) {
			t.Errorf("got failed logins of %q, want %q", users, want)
		}
	})
}
