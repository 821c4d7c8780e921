package mirror_test

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
	"odradek/internal/mirror"
)

var (
	withACLs      = features{authorizer: true}
	kafkaWithACLs = features{kafka: true, authorizer: true}
)

func denyAll(op kadm.ACLOperation, pattern kadm.ACLPattern) *kadm.ACLBuilder {
	return kadm.NewACLs().Deny("User:*").DenyHosts("*").Operations(op).ResourcePatternType(pattern)
}

// withhold denies all users one operation on the topics with a prefix, and allows the others.
func (s *side) withhold(op kadm.ACLOperation, prefix string) {
	s.grant(kadm.NewACLs().Allow("User:*").AllowHosts("*").Operations(kadm.OpAll).ResourcePatternType(kadm.ACLPatternPrefixed).Topics(prefix),
		denyAll(op, kadm.ACLPatternPrefixed).Topics(prefix))
}

func (m migration) plan(o mirror.SwitchOptions) mirror.Plan {
	m.t.Helper()
	link, err := mirror.Open(m.t.Context(), mirror.Options{Source: m.source.options(), Target: m.target.options(), Selection: selection(m.t, ".*"), AcceptOpenTarget: m.target.acceptsOpen})
	testutil.Must(m.t, err)
	defer link.Close()
	o.Wait = 2 * time.Second
	s, err := link.PlanSwitch(m.t.Context(), o)
	testutil.Must(m.t, err)
	return s.Plan
}

func (m migration) wantLine(lines []string, want string) {
	m.t.Helper()
	if !strings.Contains(strings.Join(lines, "\n"), want) {
		m.t.Errorf("got %q, want a line with %q", lines, want)
	}
}

// failAt runs a switch, calls change at the start of a step, and expects an error before the commit.
func (m migration) failAt(step int, change func(), want string) {
	m.t.Helper()
	_, err := m.execute(mirror.SwitchOptions{}, func(at int) {
		if at == step {
			change()
		}
	})
	if err == nil || !strings.Contains(err.Error(), want) || errors.Is(err, mirror.ErrCommitted) || errors.Is(err, mirror.ErrNotUndone) {
		m.t.Fatalf("the switch returned %v, want it undone after an error with %q", err, want)
	}
	if topics, err := m.undo(false); !errors.Is(err, mirror.ErrNothingToUndo) {
		m.t.Errorf("undo returned %v and %v, want nothing left to undo", topics, err)
	}
}

func TestSwitchAfterARehearsalInheritsTheFence(t *testing.T) {
	inMigration(t, kafkaWithACLs, withACLs, func(t *testing.T, m migration) {
		m.wantSwitched("orders")
		_, err := m.target.admin.DeleteTopic(t.Context(), "orders")
		testutil.Must(m.t, err)
		m.copyOnce()
		m.failAt(3, func() { testutil.Must(m.t, m.source.CreateTopic("late", 1)) }, "denied writes before it remain")
		m.wantWritable(m.source, "orders", false)
		m.copyOnce()
		m.target.expectACLs()
		m.wantSwitched("late", "orders")
		m.target.expectACLs()
		m.reversed().copyOnce()
		m.source.expectACLs()
	})
}

func TestDenialWithoutAJournalEntryIsReportedAndNotCopied(t *testing.T) {
	inMigration(t, kafkaWithACLs, withACLs, func(t *testing.T, m migration) {
		m.source.grant(kadm.NewACLs().Allow("User:ANONYMOUS").AllowHosts("*").Operations(kadm.OpAll).ResourcePatternType(kadm.ACLPatternLiteral).Topics("orders"),
			denyAll(kadm.OpWrite, kadm.ACLPatternLiteral).Topics("orders"))
		m.wantLine(m.plan(mirror.SwitchOptions{}).Notes, "is not copied, because an earlier release")
		m.wantSwitched("orders")
	})
}

func TestPlanReportsACLsThatBlockAllProducersAtTarget(t *testing.T) {
	inMigration(t, kafkaWithACLs, withACLs, func(t *testing.T, m migration) {
		m.source.withhold(kadm.OpWrite, "ord")
		m.target.withhold(kadm.OpWrite, "or")
		notes := m.plan(mirror.SwitchOptions{}).Notes
		m.wantLine(notes, "write to orders at the target, unless you remove the source's ACL")
		m.wantLine(notes, "write to orders at the target, unless you remove the target's ACL")
	})
}

func TestAllowEveryoneIsInferredOnlyForStandardAuthorizers(t *testing.T) {
	for class, inferred := range map[string]bool{"kafka.security.authorizer.AclAuthorizer": true, "com.example.RoleAuthorizer": false, "": false} {
		t.Run(class, func(t *testing.T) {
			inMigration(t, kafkaWithACLs, features{}, func(t *testing.T, m migration) {
				m.source.Inject(brokertest.Fault{
					Key: kmsg.DescribeConfigs,
					Match: func(r kmsg.Request) bool {
						return r.(*kmsg.DescribeConfigsRequest).Resources[0].ResourceType == kmsg.ConfigResourceTypeBroker
					},
					Respond: func(r kmsg.Request) kmsg.Response {
						if class == "" {
							return brokertest.ErrorResponse(r, kerr.ClusterAuthorizationFailed)
						}
						response := r.ResponseKind().(*kmsg.DescribeConfigsResponse)
						response.Resources = []kmsg.DescribeConfigsResponseResource{{
							ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: "1",
							Configs: []kmsg.DescribeConfigsResponseResourceConfig{{Name: "authorizer.class.name", Value: &class}, {Name: "allow.everyone.if.no.acl.found"}},
						}}
						return response
					},
				})
				if !inferred {
					m.wantProblem("--source-allows-everyone")
				} else if problems := m.plan(mirror.SwitchOptions{}).Problems; len(problems) > 0 {
					t.Errorf("the plan has the problems %q, want none", problems)
				}
			})
		})
	}
}

func TestPausedMirrorIsSwitchedIfItHasThePositions(t *testing.T) {
	inMigration(t, features{}, features{}, func(t *testing.T, m migration) {
		m.source.commitOffset("billing", "orders", 1)
		m.copyOnce()
		testutil.Must(m.t, mirror.Pause(t.Context(), m.target.client, true, "orders"))
		m.source.commitOffset("billing", "orders", 0)
		m.wantProblem("paused and behind (group billing")
		m.source.commitOffset("billing", "orders", 1)
		m.wantSwitched("orders")
	})
}

func TestPlanNamesMissingPermissions(t *testing.T) {
	for want, test := range map[string]struct {
		source, target features
		change         func(migration)
	}{
		"source needs Alter on the cluster": {kafkaWithACLs, features{}, func(m migration) {
			m.source.grant(kadm.NewACLs().Allow("User:*").AllowHosts("*").Operations(kadm.OpDescribe, kadm.OpDescribeConfigs).ResourcePatternType(kadm.ACLPatternLiteral).Clusters())
		}},
		"source needs AlterConfigs on topic orders": {withACLs, features{}, func(m migration) { m.source.withhold(kadm.OpAlterConfigs, "orders") }},
		"source needs Create, Read, Write on topic " + mirror.JournalTopic: {withACLs, features{}, func(m migration) {
			m.source.withhold(kadm.OpAll, mirror.JournalTopic)
			m.source.grant(kadm.NewACLs().Allow("User:*").AllowHosts("*").Operations(kadm.OpDescribe).ResourcePatternType(kadm.ACLPatternLiteral).Clusters())
		}},
		"source needs Write on topic " + mirror.JournalTopic: {withACLs, features{}, func(m migration) {
			testutil.Must(m.t, m.source.CreateTopic(mirror.JournalTopic, 1))
			m.source.withhold(kadm.OpWrite, mirror.JournalTopic)
		}},
		"target needs Read on topic orders": {features{}, withACLs, func(m migration) { m.target.withhold(kadm.OpRead, "orders") }},
		"target needs Write on topic odradek-mirror-state-": {features{}, kafkaWithACLs, func(m migration) {
			m.source.commitOffset("billing", "orders", 1)
			m.copyOnce()
			m.target.withhold(kadm.OpWrite, "odradek-mirror-state-")
		}},
	} {
		t.Run(want, func(t *testing.T) {
			inMigration(t, test.source, test.target, func(t *testing.T, m migration) {
				test.change(m)
				m.wantProblem(want)
			})
		})
	}
}

func TestSourceBecomesReadOnlyWithoutPermissionForTheProbe(t *testing.T) {
	inMigration(t, withACLs, features{}, func(t *testing.T, m migration) {
		m.source.withhold(kadm.OpCreate, "odradek-mirror-question")
		m.wantLine(m.plan(mirror.SwitchOptions{}).Steps, "read-only")
	})
}

func TestDeniedFenceLeavesNothingToUndo(t *testing.T) {
	inMigration(t, kafkaWithACLs, features{}, func(t *testing.T, m migration) {
		m.failAt(1, func() {
			m.source.Inject(brokertest.Fault{Key: kmsg.CreateACLs, Error: kerr.ClusterAuthorizationFailed})
			m.source.Inject(brokertest.Fault{Key: kmsg.DeleteACLs, Error: kerr.ClusterAuthorizationFailed})
		}, "CLUSTER_AUTHORIZATION_FAILED")
		m.wantWritable(m.source, "orders", true)
	})
}

func TestFenceThatCannotBeLiftedIsReported(t *testing.T) {
	inMigration(t, kafkaWithACLs, features{}, func(t *testing.T, m migration) {
		m.source.Inject(brokertest.Fault{Key: kmsg.DeleteACLs, Error: kerr.ClusterAuthorizationFailed})
		_, err := m.execute(mirror.SwitchOptions{}, func(step int) {
			if step == 3 {
				testutil.Must(m.t, m.source.CreateTopic("late", 1))
			}
		})
		if !errors.Is(err, mirror.ErrNotUndone) {
			t.Errorf("the switch returned %v, want ErrNotUndone", err)
		}
	})
}

func TestUnreadableNewJournalFailsBeforeTheFence(t *testing.T) {
	inMigration(t, withACLs, features{}, func(t *testing.T, m migration) {
		m.source.withhold(kadm.OpRead, mirror.JournalTopic)
		m.failAt(1, func() {}, "needs Read on topic "+mirror.JournalTopic)
		m.wantWritable(m.source, "orders", true)
	})
}

func TestStateTopicIsWrittenBeforeTheCommit(t *testing.T) {
	inMigration(t, features{}, kafkaWithACLs, func(t *testing.T, m migration) {
		m.failAt(4, func() { m.target.withhold(kadm.OpWrite, "odradek-mirror-state-") }, "Write on topic odradek-mirror-state-")
		m.wantWritable(m.source, "orders", true)
	})
}

func TestSwitchNeedsTheStateTopicOnlyIfRecordsWereDeleted(t *testing.T) {
	t.Parallel()
	for _, deleted := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			m := migration{t, features{}.start(t, brokertest.Topic("orders", 2)), withACLs.start(t)}
			m.wantWritable(m.source, "orders", true)
			m.source.commitOffset("billing", "orders", 1)
			m.copyOnce()
			if deleted {
				m.makeGap()
				m.copyOnce()
			}
			m.target.withhold(kadm.OpRead, "odradek-mirror-state-")
			if deleted {
				m.wantProblem("needs Read on topic odradek-mirror-state-")
			}
			_, err := m.execute(mirror.SwitchOptions{AcceptGaps: deleted}, nil)
			testutil.Must(m.t, err)
			m.wantWritable(m.target, "orders", true)
		})
	}
}

func TestPlanWarnsThatTargetMayHoldTheOnlyCopy(t *testing.T) {
	for want, change := range map[string]func(migration){
		"promoted earlier): leave it out with --exclude": func(m migration) { testutil.Must(m.t, mirror.Promote(m.t.Context(), m.target.client, "orders")) },
		"changed at the source since: leave it out with --exclude": func(m migration) {
			m.wantSwitched("orders")
			testutil.Must(m.t, mirror.Promote(m.t.Context(), m.source.client, "orders"))
			m.wantWritable(m.source, "orders", true)
		},
	} {
		t.Run(want, func(t *testing.T) {
			inMigration(t, features{}, features{}, func(t *testing.T, m migration) {
				change(m)
				m.wantProblem(want)
				m.wantProblem("may hold the only copy")
			})
		})
	}
}
