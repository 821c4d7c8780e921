package broker

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/testutil"
	"odradek/broker/config"
	"odradek/broker/controller"
	"odradek/broker/env"
	"odradek/broker/env/memenv"
)

// copyNet is the network of a copied node. It fails the test if the copy dials an original.
type copyNet struct {
	env.Net
	t *testing.T
}

func (n copyNet) Dial(ctx context.Context, address string) (net.Conn, error) {
	if strings.HasPrefix(address, "node") {
		n.t.Errorf("a copy dialed the original at %s", address)
	}
	return n.Net.Dial(ctx, address)
}

// onCopy runs a test on a second site in the same network, whose voters are the given nodes.
func (s *site) onCopy(voters []int, test func(copies *site)) {
	copies := &site{t: s.t, network: s.network, settings: maps.Clone(s.settings)}
	copies.nameVoters("copy", voters...)
	defer func() { s.machines = append(s.machines, copies.machines...) }()
	test(copies)
}

// addCopy returns a new machine with a copy of another site's machine.
func (s *site) addCopy(original *machine) *machine {
	m := s.add(original.id, original.settings["process.roles"])
	m.host, m.disk, m.network = fmt.Sprint("copy", m.id), original.backUp(), copyNet{s.network, s.t}
	return m
}

func (m *machine) markCopy() error {
	plan, err := controller.PlanCopy(m.disk, "data", nil, "staging")
	if err != nil {
		return err
	}
	return plan.Execute()
}

// onOriginal runs a test on three voters and a broker, and then checks that it has not harmed them.
func onOriginal(t *testing.T, test func(s *site, voters []*machine)) {
	onSite(t, []int{1, 2, 3}, func(s *site) {
		s.three()
		s.up(s.add(4, "broker"))
		s.create("t", 1, 2, 3)
		s.create("elsewhere", 4, 1)
		s.write("t", 0, 5)
		originals := s.machines
		test(s, originals[:3])
		time.Sleep(15 * time.Second)
		s.close(s.machines[len(originals):]...)
		s.write("t", 5, 10)
		s.wantValues("t", 0, 10)
		for _, m := range originals {
			if m.failed() != nil || m.partition("copied") != nil {
				s.t.Errorf("the original %s failed with %v, or has the copy's topic", m.host, m.failed())
			}
		}
	})
}

func TestCopyOfAllVotersStaysApart(t *testing.T) {
	for _, declared := range []bool{false, true} {
		t.Run(fmt.Sprint("declared=", declared), func(t *testing.T) {
			onOriginal(t, func(s *site, voters []*machine) {
				s.onCopy([]int{1, 2, 3}, func(copies *site) {
					for _, original := range voters {
						s.create("before-"+original.host, 1) // each copy has other metadata
						if m := copies.addCopy(original); declared {
							testutil.Must(s.t, m.markCopy())
						}
					}
					s.down(voters[2])
					copies.up(copies.machines...)
					s.up(voters[2])
					copies.create("copied", 1, 2)
					copies.write("t", 5, 20)
					copies.kill(copies.machines...)
					copies.up(copies.machines...)
					copies.wantValues("t", 0, 20)
					if id := copies.machines[0].image().ClusterID; (id == "staging") != declared {
						s.t.Errorf("the copy has the cluster ID %q, want a new one only if it was declared", id)
					}
				})
			})
		})
	}
}

func TestNewVotersOfARecoveredCopyStayApart(t *testing.T) {
	onOriginal(t, func(s *site, voters []*machine) {
		s.onCopy([]int{1, 2, 3}, func(copies *site) {
			a, b, c := copies.addCopy(voters[0]), copies.addCopy(voters[1]), copies.addCopy(voters[2])
			b.disk, c.disk = memenv.NewDisk(), memenv.NewDisk()
			a.recoverQuorum()
			copies.up(a)
			copies.up(b, c)
			copies.awaitVoters(b, 1, 2, 3)
			copies.down(a)
			copies.create("copied", 2, 3)
		})
	})
}

func TestCopyWithTheOriginalsConfigurationStops(t *testing.T) {
	for name, want := range map[string]error{"declared": kerr.InconsistentClusterID, "recovered": controller.ErrWrongDisk} {
		t.Run(name, func(t *testing.T) {
			onOriginal(t, func(s *site, voters []*machine) {
				s.down(voters[0])
				s.create("later", 2, 3)
				m := s.add(1, "broker,controller")
				if m.disk = voters[0].backUp(); name == "declared" {
					testutil.Must(s.t, m.markCopy())
				} else {
					m.recoverQuorum()
				}
				m.start()
				m.awaitFailure(want)
				s.up(voters[0])
			})
		})
	}
}

func TestDeclaredCopyLeavesTheObjectStoreAndMirrors(t *testing.T) {
	onSite(t, []int{1}, func(s *site) {
		const url = "remote.log.storage.url"
		s.store, s.settings[url] = &rejectingStore{}, "file:///bucket"
		m := s.add(1, "broker,controller")
		s.up(m)
		s.withClient(func(ctx context.Context, client *kgo.Client) {
			for topic, settings := range map[string]map[string]*string{
				"t":      {config.RemoteStorage: new("true"), "segment.ms": new("1000")},
				"mirror": {config.MirrorSource: new("cluster/topic")},
			} {
				_, err := kadm.NewClient(client).CreateTopic(ctx, 1, 1, settings, topic)
				testutil.Must(s.t, err)
			}
		})
		s.write("t", 0, 5)
		s.write("t", 5, 10)
		id := m.image().Topic("t").ID
		s.await("records are tiered", func() bool { return !m.image().Tier(id, 0).Empty() })
		s.onCopy([]int{1}, func(copies *site) {
			copied := copies.addCopy(m)
			testutil.Must(s.t, copied.markCopy())
			copies.store = s.store
			if err := copied.tryStart(); !errors.Is(err, controller.ErrWrongDisk) {
				s.t.Fatalf("starting with the original's store returned %v, want ErrWrongDisk", err)
			}
			delete(copies.settings, url)
			copies.up(copied)
			copies.write("t", 10, 15)
			copies.wantValues("t", 0, 15)
			if tier, paused := copied.image().Tier(id, 0), copied.image().TopicConfig("mirror")[config.MirrorPaused]; tier.Active || paused != "true" {
				s.t.Errorf("the copy has the tier %+v and %s=%q, want no active tier and a paused mirror", tier, config.MirrorPaused, paused)
			}
		})
	})
}

func TestRunningQuorumIgnoresARecoveredOne(t *testing.T) {
	onOriginal(t, func(s *site, voters []*machine) {
		s.onCopy([]int{1}, func(copies *site) {
			m := copies.addCopy(voters[0])
			m.network = lateNet{s.network, time.Now().Add(10 * time.Second)}
			m.settings["controller.quorum.voters"] = "1@copy1:9093,2@node2:9093,3@node3:9093"
			m.recoverQuorum()
			copies.up(m)
			s.await("node 2 reports it", func() bool { return strings.Contains(voters[1].logged(), "ignoring a recovered quorum") })
			for _, voter := range voters {
				s.down(voter)
				s.up(voter)
			}
		})
	})
}

// lateNet reaches no other node before some time.
type lateNet struct {
	env.Net
	from time.Time
}

func (n lateNet) Dial(ctx context.Context, address string) (net.Conn, error) {
	if time.Now().Before(n.from) {
		return nil, syscall.ENETUNREACH
	}
	return n.Net.Dial(ctx, address)
}

func TestInterruptedConversionOfACopyCanBeRepeated(t *testing.T) {
	onSite(t, []int{1}, func(s *site) {
		m := s.add(1, "broker,controller")
		s.up(m)
		s.create("t", 1)
		s.write("t", 0, 5)
		s.down(m)
		for limit, interrupted := 0, true; interrupted; limit++ {
			s.onCopy([]int{1}, func(copies *site) {
				copied, syncs := copies.addCopy(m), 0
				copied.disk.SetHook(func(op memenv.Op) error {
					if op.Kind == memenv.OpSync {
						syncs++
					}
					if syncs > limit {
						return syscall.EIO
					}
					return nil
				})
				interrupted = copied.markCopy() != nil
				if copied.disk.SetHook(nil); interrupted {
					testutil.Must(s.t, copied.markCopy())
				}
				copies.up(copied)
				copies.wantValues("t", 0, 5)
				copies.down(copied)
			})
		}
	})
}

func TestBrokersStayUnfencedWhenTheOnlyControllerIsRenamed(t *testing.T) {
	onSite(t, []int{9}, func(s *site) {
		voter, a := s.add(9, "controller"), s.add(1, "broker")
		a.network = aliasNet{s.network}
		s.up(voter, a)
		s.create("t", 1)
		s.write("t", 0, 1)
		epoch := a.partition("t").LeaderEpoch
		voter.settings["controller.quorum.voters"] = "9@alias9:9093"
		for n := range 2 {
			s.down(voter)
			time.Sleep(5 * time.Second)
			s.up(voter)
			s.create(fmt.Sprint("later", n), 1)
		}
		if got := a.partition("t").LeaderEpoch; got != epoch {
			s.t.Errorf("the leader epoch is %d, want %d", got, epoch)
		}
	})
}

// aliasNet gives each node a second host name.
type aliasNet struct{ env.Net }

func (n aliasNet) Dial(ctx context.Context, address string) (net.Conn, error) {
	return n.Net.Dial(ctx, strings.Replace(address, "alias", "node", 1))
}
