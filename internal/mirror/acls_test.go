package mirror_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/brokertest"
	"odradek/internal/mirror"
)

func startAuthorizing(t *testing.T, choices ...brokertest.Option) *side {
	t.Helper()
	return startSide(t, append(choices,
		brokertest.Set("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
		brokertest.Set("super.users", "User:ANONYMOUS"))...)
}

func eveReads(pattern kadm.ACLPattern) *kadm.ACLBuilder {
	return kadm.NewACLs().Allow("User:eve").AllowHosts("*").Operations(kadm.OpRead).ResourcePatternType(pattern)
}

func (s *side) grant(acls ...*kadm.ACLBuilder) {
	s.t.Helper()
	for _, b := range acls {
		if _, err := s.admin.CreateACLs(s.t.Context(), b); err != nil {
			s.t.Fatal(err)
		}
	}
}

func (s *side) revoke(b *kadm.ACLBuilder) {
	s.t.Helper()
	if _, err := s.admin.DeleteACLs(s.t.Context(), b); err != nil {
		s.t.Fatal(err)
	}
}

func (s *side) expectACLs(want ...string) {
	s.t.Helper()
	all := kadm.NewACLs().AnyResource().ResourcePatternType(kadm.ACLPatternAny).Allow().AllowHosts().Deny().DenyHosts().Operations(kadm.OpAny)
	results, err := s.admin.DescribeACLs(s.t.Context(), all)
	if err != nil {
		s.t.Fatal(err)
	}
	var got []string
	for _, result := range results {
		for _, a := range result.Described {
			got = append(got, fmt.Sprint(a.Permission, " ", a.Principal, " ", a.Type, " ", a.Pattern, " ", a.Name))
		}
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		s.t.Errorf("expected the ACLs %q, got %q", want, got)
	}
}

func (s *side) commitOffset(group, topic string, offset int64) {
	s.t.Helper()
	var offsets kadm.Offsets
	offsets.AddOffset(topic, 0, offset, -1)
	if err := s.admin.CommitAllOffsets(s.t.Context(), group, offsets); err != nil {
		s.t.Fatal(err)
	}
}

// mirrorOnce runs a new mirror process until it has caught up, and returns the ACLs it reported.
func mirrorOnce(t *testing.T, source, target *side, topics string) (uncopied string) {
	t.Helper()
	link, kill := run(t, source, target, topics)
	defer kill()
	if err := link.CatchUp(t.Context()); err != nil {
		t.Fatal(err)
	}
	return strings.Join(link.UncopiedACLs(), "\n")
}

func TestACLsAreNarrowedAndRevokedAcrossRestarts(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		source := startAuthorizing(t, brokertest.Topic("orders", 1), brokertest.Topic("other", 1))
		target := startAuthorizing(t, brokertest.Topic("own", 1), brokertest.Set("allow.everyone.if.no.acl.found", "true"))
		source.commitOffset("billing", "orders", 0)
		source.commitOffset("shared", "orders", 0)
		source.commitOffset("unrelated", "other", 0)
		source.commitOffset("*", "orders", 0)
		target.commitOffset("shared", "own", 0)
		prefixed := eveReads(kadm.ACLPatternPrefixed).Topics("o")
		source.grant(prefixed, eveReads(kadm.ACLPatternLiteral).Groups("*"), eveReads(kadm.ACLPatternLiteral).TransactionalIDs("tx"))

		reported := mirrorOnce(t, source, target, "orders")
		target.expectACLs("ALLOW User:eve GROUP LITERAL billing", "ALLOW User:eve TOPIC LITERAL orders")
		for _, want := range []string{"narrowed: ALLOW User:eve READ on TOPIC o ", "not copied: ALLOW User:eve READ on TRANSACTIONAL_ID tx"} {
			if !strings.Contains(reported, want) {
				t.Errorf("expected the report to contain %q, got:\n%s", want, reported)
			}
		}

		// Revoking the topic's last ACL must not open it to everyone on this target.
		source.revoke(prefixed)
		mirrorOnce(t, source, target, "orders")
		target.expectACLs("ALLOW User:eve GROUP LITERAL billing", "DENY User:odradek-mirror-nobody TOPIC LITERAL orders")

		source.grant(prefixed)
		mirrorOnce(t, source, target, "orders")
		if err := mirror.Promote(t.Context(), target.client, "orders"); err != nil {
			t.Fatal(err)
		}
		source.revoke(prefixed)
		migration{t, source, target}.wantOrdinary("orders")
		target.expectACLs("ALLOW User:eve GROUP LITERAL billing", "ALLOW User:eve TOPIC LITERAL orders")
	})
}

// TestMirrorWithoutAccessToStateTopic checks that records and positions are still copied, and that
// a gap, which could not be recorded, is not skipped.
func TestMirrorWithoutAccessToStateTopic(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		source := startSide(t, brokertest.Topic("t", 1))
		target := startSide(t, brokertest.Set("allow.everyone.if.no.acl.found", "true"),
			brokertest.Set("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"))
		target.grant(kadm.NewACLs().Deny("User:*").DenyHosts("*").Operations(kadm.OpAll).ResourcePatternType(kadm.ACLPatternPrefixed).Topics("odradek-mirror-state-"))
		target.Inject(brokertest.Fault{Key: kmsg.CreateTopics, Error: kerr.TopicAuthorizationFailed, Match: func(req kmsg.Request) bool {
			return strings.HasPrefix(req.(*kmsg.CreateTopicsRequest).Topics[0].Topic, "odradek-mirror-state-")
		}})
		source.appendValues("t", "v", 5)
		source.trimBefore("t", 1)
		source.commitOffset("g", "t", 3)
		expectEqual(t, source, target, "t", 4)
		target.expectPosition("g", "t", 3)

		source.appendValues("t", "w", 5)
		source.trimBefore("t", 8)
		link, _ := run(t, source, target, "t")
		time.Sleep(20 * time.Second)
		if s := link.Status(); len(s) != 1 || s[0].End > 5 || !errors.Is(s[0].Err, kerr.TopicAuthorizationFailed) {
			t.Errorf("expected the partition to wait at offset 5 with an authorization error, got %+v", s)
		}
		if gaps, err := link.Gaps(t.Context(), []string{"t"}); !errors.Is(err, kerr.TopicAuthorizationFailed) {
			t.Errorf("expected Gaps to fail with an authorization error, got %v and the error %v", gaps, err)
		}
	})
}

func TestCatchUpFailsIfTheTargetKeepsDenyingWrites(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		source := startSide(t, brokertest.Topic("t", 1))
		target := startSide(t, brokertest.Set("allow.everyone.if.no.acl.found", "true"),
			brokertest.Set("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"))
		target.grant(kadm.NewACLs().Allow("User:*").AllowHosts("*").Operations(kadm.OpAll).ResourcePatternType(kadm.ACLPatternPrefixed).Topics("t"))
		target.grant(kadm.NewACLs().Deny("User:*").DenyHosts("*").Operations(kadm.OpWrite).ResourcePatternType(kadm.ACLPatternPrefixed).Topics("t"))
		source.appendValues("t", "v", 5)
		link, _ := run(t, source, target, "t")
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		if err := link.CatchUp(ctx); ctx.Err() != nil || !errors.Is(err, kerr.TopicAuthorizationFailed) {
			t.Errorf("got %v, want an authorization error before the timeout", err)
		}
	})
}

func TestGroupDenialFailsIfTheTargetReadsNoGroups(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		claim            string
		accepts, isFatal bool
	}{{isFatal: true}, {accepts: true}, {claim: "groups"}} {
		synctest.Test(t, func(t *testing.T) {
			source := startAuthorizing(t, brokertest.Topic("orders", 1))
			target := startAuthorizing(t, brokertest.Set("sasl.oauthbearer.groups.claim.name", test.claim))
			target.acceptsOpen = test.accepts
			source.grant(eveReads(kadm.ACLPatternLiteral).Topics("orders"),
				kadm.NewACLs().Deny("Group:guests").DenyHosts("*").Operations(kadm.OpRead).ResourcePatternType(kadm.ACLPatternLiteral).Topics("orders"))
			link, _ := run(t, source, target, "orders")
			if err := link.CatchUp(t.Context()); (err != nil) != test.isFatal || err != nil && !strings.Contains(err.Error(), "Group:guests") {
				t.Errorf("%+v: the mirror returned %v", test, err)
			}
			if test.isFatal {
				target.expectACLs("DENY Group:guests TOPIC LITERAL orders")
			}
		})
	}
}
