package controller

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/balance"
	"odradek/broker/config"
	"odradek/broker/controller/decide"
	"odradek/broker/metadata"
)

const (
	// checksPerDelay sets how often the balancer checks the cluster. The cluster must stay healthy
	// for config.Balancing.Delay before replicas are moved, and is checked this many times in that
	// period.
	checksPerDelay = 10
	// balanceTolerance is how far a node's load may deviate from the average when balancing stops.
	// If the configured threshold for starting to balance is lower, that threshold is used instead.
	balanceTolerance = 0.1
	// moveBytesMax limits the bytes being moved at the same time. A single partition may exceed it.
	moveBytesMax = 10 << 30
	// disksTimeout limits how long the brokers may take to describe their disks.
	disksTimeout = 5 * time.Second
)

// balancer moves replicas to balance the cluster while this node is the active controller. It
// starts when the cluster has been healthy for a while and a node deviates too far from the
// average. It moves a few partitions at a time, and stops when a node is down or an operator
// reassigns partitions.
//
// It has no timer: it runs whenever the active controller wakes up, which heartbeats cause
// regularly.
type balancer struct {
	a *active
	// topics holds the topics with automatic moves in progress (see config.MovingReplicas).
	topics map[string]bool
	// healthySince is when the cluster became healthy, or zero if it is not. nextCheck is the time
	// of the next check.
	healthySince, nextCheck time.Time
	// rebalancing is set from the first replica move until the cluster is balanced.
	rebalancing bool
	// moves holds planned moves that have not started yet. planning is set while a goroutine
	// fetches the disk usage and plans the moves.
	moves    []balance.Move
	planning bool
}

func newBalancer(a *active, image *metadata.Image) *balancer {
	b := &balancer{a: a, topics: map[string]bool{}}
	for resource, set := range image.ConfigsOfType(metadata.ResourceTopic) {
		if set[config.MovingReplicas] != "" {
			b.topics[resource.Name] = true
		}
	}
	return b
}

// stop cancels the automatic replica moves in progress. New moves start only after the cluster has
// been healthy for the configured delay.
func (b *balancer) stop(plan *decide.Plan) {
	b.healthySince, b.rebalancing, b.moves = time.Time{}, false, nil
	for _, topic := range slices.Sorted(maps.Keys(b.topics)) {
		plan.SettleMoves(topic, true)
	}
}

// decide adds the replica moves that should start or be canceled now to a plan. It may be called
// again if the plan was not committed.
func (b *balancer) decide(plan *decide.Plan, now time.Time) {
	if len(b.topics) == 0 && now.Before(b.nextCheck) {
		return
	}
	settings := plan.Balancing()
	if !settings.Enabled || !plan.AllUp() {
		b.stop(plan)
		return
	}
	if len(b.topics) > 0 {
		moving := 0
		for _, topic := range slices.Sorted(maps.Keys(b.topics)) {
			moving += plan.SettleMoves(topic, false)
		}
		if moving > 0 {
			return
		}
	} else if now.Before(b.nextCheck) {
		return
	}
	b.nextCheck = now.Add(settings.Delay / checksPerDelay)
	if !plan.IsCalm() {
		b.healthySince, b.moves = time.Time{}, nil
		return
	}
	if b.healthySince.IsZero() {
		b.healthySince, b.moves = now, nil
	}
	if len(plan.Image().Brokers) < 2 || now.Sub(b.healthySince) < settings.Delay {
		return
	}
	if b.moves == nil {
		b.prepare(plan.Image(), settings)
		return
	}
	limits := balance.Limits{Partitions: int(settings.Partitions), Bytes: moveBytesMax}
	first := b.moves[:limits.Room(b.moves, nil)]
	b.a.c.cfg.Logger.Info("moving replicas to even out the cluster", "partitions", len(first), "left", len(b.moves)-len(first))
	plan.StartMoves(first)
	b.rebalancing, b.moves = true, nil // the remaining moves are planned again from fresh data
}

// committed is called after a batch of records was applied. It updates b.topics, the set of topics
// with automatic moves in progress.
func (b *balancer) committed(batch metadata.Batch) {
	for _, record := range batch.Records {
		switch r := record.(type) {
		case *metadata.ConfigRecord:
			if r.Key != config.MovingReplicas || r.Resource.Type != metadata.ResourceTopic {
				continue
			}
			if r.Remove {
				delete(b.topics, r.Resource.Name)
			} else {
				b.topics[r.Resource.Name] = true
			}
		case *metadata.RemoveTopicRecord:
			maps.DeleteFunc(b.topics, func(name string, _ bool) bool { return b.a.c.Image().Topic(name) == nil })
		}
	}
}

// prepare fetches the disk usage of all brokers in the background, and plans the next moves if the
// imbalance exceeds the threshold.
func (b *balancer) prepare(image *metadata.Image, settings config.Balancing) {
	if b.planning {
		return
	}
	b.planning = true
	threshold := float64(settings.Percentage) / 100
	rebalancing, c := b.rebalancing, b.a.c
	go func() {
		var moves []balance.Move
		disks, err := c.fetchDisks(b.a.ctx, image)
		if err != nil {
			c.cfg.Logger.Debug("asking nodes for their disks failed", "error", err)
		} else if rebalancing || len(decide.PlanMoves(image, disks, threshold)) > 0 {
			moves = decide.PlanMoves(image, disks, min(threshold, balanceTolerance))
		}
		b.a.post(func() {
			b.planning, b.rebalancing, b.moves = false, len(moves) > 0, moves
			if b.rebalancing {
				b.nextCheck = time.Time{}
			}
		})
	}()
}

// errNoDisks means that a node can't describe its disks, because it is still starting.
var errNoDisks = errors.New("controller: the node cannot describe its disks")

// fetchDisks returns the disk usage of all brokers in an image. It fails if any of them doesn't
// respond.
func (c *Controller) fetchDisks(ctx context.Context, image *metadata.Image) (map[int32]balance.Disks, error) {
	ctx, cancel := context.WithTimeout(ctx, disksTimeout)
	defer cancel()
	disks := map[int32]balance.Disks{}
	for id, broker := range image.Brokers {
		if !broker.Serves() {
			continue
		}
		resp, err := c.fetchLogDirs(ctx, broker)
		if err == nil {
			disks[id], err = balance.ReadDisks(resp)
		}
		if err != nil {
			return nil, err
		}
	}
	return disks, nil
}

func (c *Controller) fetchLogDirs(ctx context.Context, broker *metadata.Broker) (*kmsg.DescribeLogDirsResponse, error) {
	if broker.ID == c.cfg.NodeID {
		return c.logDirs()
	}
	p, err := dialPeer(ctx, c.cfg.Net, broker.ControllerAddress, nil)
	if err != nil {
		return nil, err
	}
	defer p.fail(context.Canceled)
	req := kmsg.NewPtrDescribeLogDirsRequest()
	req.Version = req.MaxVersion()
	f, err := p.call(ctx, req.Key(), req.Version, req.AppendTo(nil))
	if err != nil {
		return nil, err
	}
	if f.status != statusOK {
		return nil, errNoDisks
	}
	resp := req.ResponseKind().(*kmsg.DescribeLogDirsResponse)
	return resp, resp.ReadFrom(f.body)
}

func (c *Controller) logDirs() (*kmsg.DescribeLogDirsResponse, error) {
	if c.cfg.LogDirs == nil || !c.isReady() {
		return nil, errNoDisks
	}
	return c.cfg.LogDirs(), nil
}

// handleLogDirs responds to the active controller's request for this node's disk usage.
func (c *Controller) handleLogDirs(s *serverConn, f requestFrame) {
	reply := &responseFrame{correlation: f.correlation, status: statusUnsupported}
	if resp, err := c.logDirs(); err == nil && f.version >= 0 && f.version <= resp.MaxVersion() {
		resp.SetVersion(f.version)
		reply.status, reply.body = statusOK, resp.AppendTo(nil)
	}
	s.send(reply)
}
