package broker

import (
	"context"
	"encoding/base64"
	"errors"
	"net/netip"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"odradek/broker/acl"
	"odradek/broker/base/testutil"
	"odradek/broker/config"
	"odradek/broker/protocol/configrpc"
)

// groupCluster has the topic orders, which Group:billing may read and Group:temps may not.
type groupCluster struct {
	*testCluster
	admin *kadm.Client
}

// withGroups runs a test on a node that reads groups from the given claim.
func withGroups(t *testing.T, claim string, test func(*testing.T, groupCluster)) {
	keys := filepath.Join(t.TempDir(), "keys.json")
	testutil.Must(t, os.WriteFile(keys, []byte(issuerKeys()), 0o600))
	synctest.Test(t, func(t *testing.T) {
		var settings []config.Property
		for key, value := range map[string]string{
			"sasl.enabled.mechanisms": "OAUTHBEARER,SCRAM-SHA-256", "delegation.token.secret.key": "secret", config.GroupsClaim: claim,
			"sasl.oauthbearer.jwks.endpoint.url": "file://" + keys, "sasl.oauthbearer.expected.audience": "kafka", "sasl.oauthbearer.expected.issuer": "idp",
			"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:ANONYMOUS;Group:admins",
		} {
			settings = append(settings, config.Property{Key: key, Value: value})
		}
		c := groupCluster{testCluster: startWithUsers(t, "", settings...)}
		c.admin = kadm.NewClient(c.client())
		_, err := c.admin.CreateTopic(t.Context(), 1, 1, nil, "orders")
		testutil.Must(t, err)
		c.add(kadm.NewACLs().Topics("orders").Operations(kadm.OpRead).Allow("Group:billing").Deny("Group:temps"))
		test(t, c)
	})
}

func (c groupCluster) add(acls *kadm.ACLBuilder) {
	_, err := c.admin.CreateACLs(c.t.Context(), acls.ResourcePatternType(kadm.ACLPatternLiteral))
	testutil.Must(c.t, err)
	synctest.Wait()
}

// token returns a token of the user ann that is valid for a minute.
func (c groupCluster) token(groups ...string) string { return c.tokenWithClaim(groups) }

func (c groupCluster) tokenWithClaim(groups any) string {
	claims := jwt.MapClaims{"sub": "ann", "iss": "idp", "aud": "kafka", "exp": time.Now().Add(time.Minute).Unix(), "groups": groups}
	token, err := jwt.NewWithClaims(jwt.SigningMethodEdDSA, claims).SignedString(issuerKey())
	testutil.Must(c.t, err)
	return token
}

func (c groupCluster) as(groups ...string) *kgo.Client {
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(kmsg.Fetch.Int16(), 12) // the last one with topic names
	return c.client(kgo.SeedBrokers("node1:9094"), kgo.MaxVersions(versions), kgo.SASL(oauth.Oauth(func(context.Context) (oauth.Auth, error) {
		return oauth.Auth{Token: c.token(groups...)}, nil
	})))
}

// mayRead fetches the topic orders in a new fetch session, or continues the given one.
func (c groupCluster) mayRead(client *kgo.Client, session, epoch int32) (allowed bool, id int32) {
	req := kmsg.NewPtrFetchRequest()
	req.SessionID, req.SessionEpoch = session, epoch
	if session == 0 {
		req.Topics = []kmsg.FetchRequestTopic{{Topic: "orders", Partitions: []kmsg.FetchRequestTopicPartition{kmsg.NewFetchRequestTopicPartition()}}}
	}
	resp, err := req.RequestWith(c.t.Context(), client.SeedBrokers()[0])
	testutil.Must(c.t, err)
	testutil.Must(c.t, kerr.ErrorForCode(resp.ErrorCode))
	return len(resp.Topics) == 0 || resp.Topics[0].Partitions[0].ErrorCode != kerr.TopicAuthorizationFailed.Code, resp.SessionID
}

func TestKafkaAndHTTPClientsAreAuthorizedByTheirGroups(t *testing.T) {
	for _, claim := range []string{"groups", ""} {
		withGroups(t, claim, func(t *testing.T, c groupCluster) {
			for _, test := range []struct {
				groups  []string
				allowed bool
			}{{nil, false}, {[]string{"billing", "other"}, true}, {[]string{"billing", "temps"}, false}, {[]string{"admins", "temps"}, true}} {
				byKafka, _ := c.mayRead(c.as(test.groups...), 0, 0)
				identity, err := c.brokers[1].Identify(Credentials{Token: c.token(test.groups...)})
				testutil.Must(t, err)
				action := identity.Action(netip.Addr{})
				action.Operation, action.Resource, action.Name = kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, "orders"
				byHTTP, want := c.brokers[1].Authorize(action, acl.Request{}), test.allowed && claim != ""
				if byKafka != want || byHTTP != want {
					t.Errorf("claim %q, groups %v: allowed = %v over Kafka and %v over HTTP, want %v", claim, test.groups, byKafka, byHTTP, want)
				}
			}
		})
	}
}

func TestOnlyDenialsMatchNamesWithCommasInAJoinedClaim(t *testing.T) {
	withGroups(t, "groups", func(t *testing.T, c groupCluster) {
		c.add(kadm.NewACLs().Topics("orders").Operations(kadm.OpRead).Allow("Group:Audit, EMEA").Deny("Group:Sales, EMEA"))
		for _, test := range []struct {
			claim   any
			allowed bool
		}{
			{"billing,Sales, EMEA", false}, {"Sales, EMEA, billing", false}, {"a,Sales,EMEA,billing", false},
			{"billing,Presales, EMEA", true}, {"Sales,billing,EMEA", true}, {[]string{"billing", "Sales", "EMEA", "x,Sales, EMEA"}, true},
			{"Audit, EMEA", true}, {"a,Audit, EMEA", false},
		} {
			identity, err := c.brokers[1].Identify(Credentials{Token: c.tokenWithClaim(test.claim)})
			testutil.Must(t, err)
			action := identity.Action(netip.Addr{})
			action.Operation, action.Resource, action.Name = kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, "orders"
			if got := c.brokers[1].Authorize(action, acl.Request{}); got != test.allowed {
				t.Errorf("claim %q: allowed = %v, want %v", test.claim, got, test.allowed)
			}
		}
	})
}

func TestForwardedRequestsAreAuthorizedByGroups(t *testing.T) {
	withGroups(t, "groups", func(t *testing.T, c groupCluster) {
		c.add(kadm.NewACLs().Topics("new").Operations(kadm.OpCreate).Allow("Group:billing").Deny("Group:temps"))
		if _, err := kadm.NewClient(c.as("billing", "temps")).CreateTopic(t.Context(), 1, 1, nil, "new"); !errors.Is(err, kerr.TopicAuthorizationFailed) {
			t.Errorf("a member of temps got error %v, want a denial", err)
		}
		_, err := kadm.NewClient(c.as("billing")).CreateTopic(t.Context(), 1, 1, nil, "new")
		testutil.Must(t, err)
	})
}

func TestFetchSessionDoesNotKeepTheDecisionForOtherGroups(t *testing.T) {
	withGroups(t, "groups", func(t *testing.T, c groupCluster) {
		member := c.as("billing")
		first, session := c.mayRead(member, 0, 0)
		second, _ := c.mayRead(member, session, 1)
		if third, _ := c.mayRead(c.as("temps"), session, 2); session == 0 || !first || !second || third {
			t.Errorf("session %d: allowed = %v and %v, and %v with other groups; want only the first two", session, first, second, third)
		}
	})
}

func TestDelegationTokenNeitherGainsNorEscapesGroups(t *testing.T) {
	withGroups(t, "groups", func(t *testing.T, c groupCluster) {
		create := kmsg.NewPtrCreateDelegationTokenRequest()
		token, err := create.RequestWith(t.Context(), c.as("temps"))
		if err != nil || token.ErrorCode != kerr.DelegationTokenAuthorizationFailed.Code {
			t.Errorf("a member of temps got %+v and error %v, want a denial", token, err)
		}
		token, err = create.RequestWith(t.Context(), c.as("billing", "admins", "temps"))
		testutil.Must(t, err)
		testutil.Must(t, kerr.ErrorForCode(token.ErrorCode))
		login := scram.Auth{User: token.TokenID, Pass: base64.StdEncoding.EncodeToString(token.HMAC), IsToken: true}.AsSha256Mechanism()
		described, err := kadm.NewClient(c.client(kgo.SeedBrokers("node1:9094"), kgo.SASL(login))).ListTopics(t.Context())
		if err != nil || len(described) > 0 {
			t.Errorf("the token sees the topics %v with error %v, want none", described.Names(), err)
		}
	})
}

func TestDeadLetterQueueNeitherGainsNorEscapesGroups(t *testing.T) {
	withGroups(t, "groups", func(t *testing.T, c groupCluster) {
		configure := func(groups ...string) error {
			return configrpc.Alter(t.Context(), c.as(groups...), kmsg.ConfigResourceTypeGroupConfig, "g", map[string]*string{config.DeadLetterTopic: new("dlq.g")}, false)
		}
		c.add(kadm.NewACLs().Topics("dlq.g").Groups("g").Operations(kadm.OpAll).Allow("Group:billing"))
		if err := configure("billing"); !errors.Is(err, kerr.TopicAuthorizationFailed) {
			t.Errorf("with Write only through a group: got error %v, want a denial", err)
		}
		c.add(kadm.NewACLs().Topics("dlq.g").Operations(kadm.OpWrite).Allow("User:ann"))
		if err := configure("billing", "temps"); !errors.Is(err, kerr.GroupAuthorizationFailed) {
			t.Errorf("as a member of temps: got error %v, want a denial", err)
		}
		testutil.Must(t, configure("billing"))
	})
}

func TestEntranceKnowsHostRulesOfGroups(t *testing.T) {
	withGroups(t, "groups", func(t *testing.T, c groupCluster) {
		c.add(kadm.NewACLs().Topics("orders").Operations(kadm.OpRead).Deny("Group:billing").DenyHosts("10.0.0.7"))
		e, err := c.brokers[1].Entrance(Credentials{Token: c.token("billing")})
		testutil.Must(t, err)
		client := Identity{Groups: e.Groups}.Action(netip.MustParseAddr("10.0.0.7"))
		if c.brokers[1].HostRuleBypassedBy(client, netip.MustParseAddr("10.0.0.1")) == nil {
			t.Error("no rule is reported, want the denial for the group")
		}
	})
}
