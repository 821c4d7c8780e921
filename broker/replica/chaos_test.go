package replica

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"odradek/broker/env/memenv"
	"odradek/broker/metadata"
)

// fence acts as the controller does for a dead node: it removes the node from the ISR, unless it is
// the last member, and from leadership.
func (c *cluster) fence(id int32) {
	c.change(func(img *metadata.Image) {
		b := *img.Brokers[id]
		b.Fenced = true
		img.Brokers = copyMap(img.Brokers)
		img.Brokers[id] = &b
		updatePartition(img, topicID, func(p *metadata.Partition) {
			if len(p.ISR) > 1 {
				p.ISR = without(p.ISR, []int32{id})
			}
			if p.Leader == id {
				p.Leader, p.LeaderEpoch = metadata.NoLeader, p.LeaderEpoch+1
				chooseLeader(img, p)
			}
		})
	})
}

// chooseLeader elects a live member of the ISR if the partition has no leader.
func chooseLeader(img *metadata.Image, p *metadata.Partition) {
	for _, id := range p.ISR {
		if p.Leader == metadata.NoLeader && img.Alive(id) {
			p.Leader, p.LeaderEpoch = id, p.LeaderEpoch+1
		}
	}
}

// revive restarts a node, and elects it if no other node can lead. That includes a former leader
// whose previous process stopped before it could report its replica as recovered.
func (c *cluster) revive(id int32) {
	c.nodes[id].metadataPaused.Store(false)
	c.nodes[id].start()
	c.update(func(p *metadata.Partition) {
		if p.Leader != metadata.NoLeader {
			return
		}
		if len(p.ISR) == 0 && p.LastKnownLeader == id {
			p.ISR, p.LastKnownLeader = []int32{id}, metadata.NoLeader
		}
		chooseLeader(c.image, p)
	})
}

// chaos applies random operations and faults to a cluster. It then heals the cluster, and checks
// that no acknowledged record is lost and that all logs are equal.
type chaos struct {
	*cluster
	rand    *rand.Rand
	power   bool // crashes lose unsynced data
	unclean bool // any node may be elected, so acknowledged records may be lost
	broken  bool // disks fail, one operation at a time
	sent    int
	ackedMu sync.Mutex
	acked   map[int64]string
	cut     map[int32]bool
}

func (x *chaos) node() int32 { return 1 + x.rand.Int32N(int32(len(x.nodes))) }

func (x *chaos) up(id int32) bool { return x.nodes[id].manager != nil }

func (x *chaos) step() {
	id := x.node()
	if x.broken && x.rand.IntN(12) == 0 && x.up(id) {
		x.nodes[id].failOnce([]memenv.Kind{memenv.OpSync, memenv.OpSync, memenv.OpWrite, memenv.OpRead}[x.rand.IntN(4)])
		return
	}
	switch n := x.rand.IntN(20); {
	case n < 10:
		x.write(id)
	case n < 12:
		time.Sleep(time.Duration(x.rand.IntN(50)) * time.Millisecond)
	case n < 13:
		time.Sleep(time.Duration(x.rand.IntN(40)) * time.Second)
	case n < 15:
		if x.up(id) {
			x.cut[id] = !x.cut[id]
			x.nodes[id].server.setCut(x.cut[id])
		}
	case n < 17:
		if x.up(id) && x.nodes[id].metadataPaused.Load() {
			x.resumeMetadata(id)
		} else if x.up(id) {
			x.nodes[id].metadataPaused.Store(true)
		}
	case n < 18:
		x.election()
	case x.up(id):
		x.nodes[id].crash(x.power)
		x.fence(id)
	default:
		x.cut[id] = false
		x.revive(id)
	}
}

// write appends on a node that may or may not be the leader, and tracks the records that are
// acknowledged with acks=-1.
func (x *chaos) write(id int32) {
	if !x.up(id) {
		return
	}
	p, err := x.nodes[id].manager.Partition(topicID, 0)
	if err != nil {
		return
	}
	for range 1 + x.rand.IntN(3) {
		x.sent++
		value := fmt.Sprintf("v%d", x.sent)
		acks := int16(-x.rand.IntN(2))*2 + 1
		produce(p, batch(value, 1), acks, func(r AppendResult) {
			if r.Err == nil && acks == -1 {
				x.ackedMu.Lock()
				defer x.ackedMu.Unlock()
				x.acked[r.FirstOffset] = value + "-0"
			}
		})
	}
	if x.rand.IntN(2) == 0 {
		time.Sleep(time.Duration(x.rand.IntN(3)) * time.Millisecond)
	}
}

// election elects a member of the ISR, or any node if unclean elections are allowed.
func (x *chaos) election() {
	to := x.node()
	x.update(func(p *metadata.Partition) {
		if !x.image.Alive(to) || !x.unclean && !slices.Contains(p.ISR, to) {
			return
		}
		if !slices.Contains(p.ISR, to) {
			p.ISR = []int32{to}
		}
		p.Leader, p.LeaderEpoch = to, p.LeaderEpoch+1
	})
}

func (x *chaos) heal() {
	for id := int32(1); id <= int32(len(x.nodes)); id++ {
		x.nodes[id].disk.SetHook(nil)
		if !x.up(id) {
			x.revive(id)
		}
		x.nodes[id].server.setCut(false)
		x.resumeMetadata(id)
	}
	time.Sleep(2 * time.Minute)
	x.settle()
}

func (x *chaos) check() {
	reg := x.registration()
	if len(reg.ISR) != len(x.nodes) {
		x.t.Fatalf("after healing, the ISR is %v with leader %d, want all nodes", reg.ISR, reg.Leader)
	}
	x.produce(reg.Leader, -1, "last", 1).want(x.t, nil)
	x.wantSame(1, 2, 3)
	values := x.values(1)
	for offset, value := range x.acked {
		if !x.unclean && (offset >= int64(len(values)) || values[offset] != value) {
			x.t.Errorf("acknowledged record %s at offset %d is lost", value, offset)
		}
	}
	for _, n := range x.nodes {
		if err := errors.Join(n.failed()...); err != nil {
			x.t.Errorf("node %d: %v", n.id, err)
		}
	}
}

func TestRandomFaultsLoseNoAcknowledgedRecord(t *testing.T) {
	seeds := 60
	if testing.Short() {
		seeds = 10
	}
	acked := 0
	for _, mode := range []struct {
		name    string
		prepare func(x *chaos)
	}{
		{"clean", func(x *chaos) {}},
		{"min ISR 2", func(x *chaos) { x.settings.MinInsyncReplicas = 2 }},
		{"unclean", func(x *chaos) { x.unclean = true }},
		{"durable", func(x *chaos) { x.power, x.settings.Log.FlushMessages = true, 1 }},
		{"broken", func(x *chaos) { x.broken = true }},
		{"broken, durable", func(x *chaos) { x.broken, x.power, x.settings.Log.FlushMessages = true, true, 1 }},
	} {
		t.Run(mode.name, func(t *testing.T) {
			for seed := range seeds {
				t.Run(fmt.Sprint(seed), func(t *testing.T) {
					testCluster(t, 3, func(c *cluster) {
						x := &chaos{cluster: c, rand: rand.New(rand.NewPCG(uint64(seed), 1)), acked: map[int64]string{}, cut: map[int32]bool{}}
						mode.prepare(x)
						x.create(topicID, 1, 2, 3)
						for range 80 {
							x.step()
						}
						x.heal()
						x.check()
						acked += len(x.acked)
					})
				})
			}
		})
	}
	if acked < 10*seeds {
		t.Errorf("only %d records were acknowledged, too few for a meaningful test", acked)
	}
}
