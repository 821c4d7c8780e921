package mirror_test

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
	"odradek/internal/mirror"
)

// wantNoRecords mirrors a topic, and expects an error with a text and no record on the target.
func (m migration) wantNoRecords(topic, want string) {
	m.t.Helper()
	link, kill := run(m.t, m.source, m.target, topic)
	defer kill()
	if err := link.CatchUp(m.t.Context()); err == nil || !strings.Contains(err.Error(), want) {
		m.t.Errorf("the mirror returned %v, want an error with %q", err, want)
	}
	ends, _ := m.target.admin.ListEndOffsets(m.t.Context(), topic)
	if end, _ := ends.Lookup(topic, 0); end.Offset > 0 {
		m.t.Errorf("the target has %d records of %s, want none", end.Offset, topic)
	}
}

func (m migration) wantExposed(topic string) {
	m.t.Helper()
	m.wantNoRecords(topic, "--accept-open-target")
}

func TestProtectedTopicIsNotCopiedToAnOpenTarget(t *testing.T) {
	const class = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
	closed := func(t *testing.T, options ...brokertest.Option) *side {
		return startSide(t, append(options, brokertest.Set("authorizer.class.name", class), brokertest.Set("super.users", "User:ANONYMOUS"))...)
	}
	forAnn := kadm.NewACLs().Allow("User:ann").AllowHosts("*").Operations(kadm.OpRead).ResourcePatternType(kadm.ACLPatternPrefixed).Topics("ord")
	for name, test := range map[string]func(*testing.T, *side){
		"no authorizer": func(t *testing.T, source *side) {
			m := migration{t, source, startSide(t)}
			source.grant(forAnn)
			m.wantExposed("orders")
			m.target.acceptsOpen = true
			m.copyOnce()
			m.target.acceptsOpen = false
			m.wantProblem("--accept-open-target")
			m.target.acceptsOpen = true
			m.wantSwitched("orders")
		},
		"no ACL to copy": func(t *testing.T, source *side) { migration{t, source, withACLs.start(t)}.wantExposed("orders") },
		"ACLs before records": func(t *testing.T, source *side) {
			m := migration{t, source, withACLs.start(t, brokertest.Set("super.users", "User:ANONYMOUS"))}
			source.grant(forAnn)
			m.target.Inject(brokertest.Fault{Key: kmsg.CreateACLs, Error: kerr.InvalidRequest})
			m.wantNoRecords("orders", "its ACLs are not on the target yet")
		},
		"copied ACLs protect": func(t *testing.T, source *side) {
			m := migration{t, source, withACLs.start(t, brokertest.Set("super.users", "User:ANONYMOUS"))}
			source.grant(forAnn)
			m.copyOnce()
			wantSame(t, source, m.target, "orders", 1)
		},
		"closed target": func(t *testing.T, source *side) {
			m := migration{t, source, closed(t)}
			m.copyOnce()
			m.wantSwitched("orders")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				source := closed(t, brokertest.Topic("orders", 1))
				source.appendValues("orders", "secret", 1)
				test(t, source)
			})
		})
	}
}

func TestLoginAloneProtectsATopic(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		source, target := startSide(t, brokertest.Topic("orders", 1)), startSide(t)
		migration{t, source, target}.copyOnce()
		link, err := mirror.Open(t.Context(), mirror.Options{Source: source.options(), Target: target.options(), Selection: selection(t, ".*"), DropsLogin: true})
		testutil.Must(t, err)
		defer link.Close()
		s, err := link.PlanSwitch(t.Context(), mirror.SwitchOptions{})
		testutil.Must(t, err)
		migration{t: t}.wantLine(s.Problems, "--accept-open-target")
	})
}

func TestSwitchToFewerReplicasMustBeAccepted(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := migration{t, startSide(t, brokertest.Nodes(2), brokertest.Set("log.flush.interval.messages", "1")), startSide(t)}
		m.source.check(m.source.admin.CreateTopic(t.Context(), 1, 2, nil, "orders"))
		m.wantWritable(m.source, "orders", true)
		m.copyOnce()
		m.wantProblem("orders has 1 of 2")
		_, err := m.execute(mirror.SwitchOptions{AcceptFewerReplicas: true}, nil)
		testutil.Must(t, err)
		m.target.expectSetting("orders", "flush.messages", "1")
	})
}
