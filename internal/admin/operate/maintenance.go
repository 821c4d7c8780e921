package operate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/balance"
	"odradek/broker/base/pause"
	"odradek/broker/config"
)

const (
	// vacateTimeout limits the wait until a node in maintenance is safe to stop. The cluster is checked
	// every vacatePollInterval.
	vacateTimeout      = 30 * time.Second
	vacatePollInterval = 500 * time.Millisecond
	minInsyncKey       = "min.insync.replicas"
)

// StartMaintenance makes the controller move a node's leaderships to other nodes, and keep them away
// until [Operation.EndMaintenance]. It fails unless the node is then safe to stop.
func (o *Operation) StartMaintenance(ctx context.Context, node int32) error {
	if _, err := o.setMaintenance(ctx, node, true); err != nil {
		return err
	}
	for start := time.Now(); ; {
		var risks stopRisks
		err := o.retry(ctx, func(ctx context.Context) (err error) {
			risks, err = o.stopRisks(ctx, node)
			return err
		})
		reasons := strings.Join(risks.reasons(), "; ")
		switch {
		case err != nil || reasons == "":
			return err
		case len(risks.movable) == 0 || time.Since(start) >= vacateTimeout:
			return fmt.Errorf("node %d is in maintenance, but not safe to stop: %s. Repeat the command to check again, or add --undo", node, reasons)
		case o.Report != nil:
			o.Report(Progress{Waiting: reasons})
		}
		if !pause.For(ctx, vacatePollInterval) {
			return context.Cause(ctx)
		}
	}
}

// EndMaintenance lets a node lead again, and returns to it the partitions whose preferred leader it is.
// The controller's leader balance returns those in which it is not yet in sync.
func (o *Operation) EndMaintenance(ctx context.Context, node int32) error {
	c, err := o.setMaintenance(ctx, node, false)
	if err != nil {
		return err
	}
	var returning []balance.Move
	for _, p := range c.Partitions {
		if p.Replicas[0] == node && p.Leader != node {
			returning = append(returning, balance.Move{Topic: p.Topic, Index: p.Index})
		}
	}
	return o.elect(ctx, returning)
}

// setMaintenance returns the cluster as it was before the change.
func (o *Operation) setMaintenance(ctx context.Context, node int32, on bool) (*Cluster, error) {
	c, err := o.survey(ctx, node)
	if err != nil {
		return nil, err
	}
	err = o.retry(ctx, func(ctx context.Context) error { return listNode(ctx, o.Client, config.MaintenanceNodes, node, on) })
	if errors.Is(err, kerr.InvalidConfig) {
		return nil, fmt.Errorf("the active controller runs a release without maintenance: %w", err)
	}
	return c, err
}

// stopRisks is what stopping a node would break. The other nodes in maintenance count as stopped, so
// that two operators can't each be told that their node is dispensable.
type stopRisks struct {
	// movable lists the partitions that the node still leads, although another replica could.
	movable []string
	// offline lists the partitions that would have no in-sync replica, and readOnly those that would have
	// too few for acks=all.
	offline, readOnly []string
	// voters is the size of the metadata quorum if the node votes, and votersLeft how many would run.
	voters, votersLeft int
	stopped            []int32 // the other nodes that are down or in maintenance
}

func (o *Operation) stopRisks(ctx context.Context, node int32) (stopRisks, error) {
	c, err := Inspect(ctx, o.Client, attemptMax)
	if err == nil {
		err = c.LoadMarks(ctx)
	}
	if err != nil {
		return stopRisks{}, err
	}
	if c.Controller < 0 || len(c.Voters) == 0 {
		return stopRisks{}, errors.Join(errors.New("the voters of the metadata quorum are unknown"), c.QuorumErr)
	}
	described, err := describeConfigs(ctx, c.source, c.topics(), minInsyncKey)
	if err != nil {
		return stopRisks{}, err
	}
	minInsync := map[string]int{}
	for topic, values := range described {
		if value := values[minInsyncKey].Value; value != nil {
			minInsync[topic.name], _ = strconv.Atoi(*value) // The cluster has validated it.
		}
	}
	return c.stopRisks(node, minInsync), nil
}

func (c *Cluster) stopRisks(node int32, minInsync map[string]int) (r stopRisks) {
	for _, n := range c.Nodes {
		if n.ID != node && !n.NoBroker && (!n.Up || n.Maintenance) {
			r.stopped = append(r.stopped, n.ID)
		}
	}
	gone := append([]int32{node}, r.stopped...)
	for _, p := range c.Partitions {
		if !slices.Contains(p.ISR, node) {
			continue
		}
		left := len(without(p.ISR, gone))
		if left == 0 {
			r.offline = append(r.offline, p.Name())
		} else if left < min(minInsync[p.Topic], len(p.Replicas)) {
			r.readOnly = append(r.readOnly, p.Name())
		}
		if left > 0 && p.Leader == node {
			r.movable = append(r.movable, p.Name())
		}
	}
	for _, v := range c.Voters {
		if v.ID == node && v.Reachable {
			r.voters = len(c.Voters)
		} else if v.Reachable && !slices.Contains(gone, v.ID) {
			r.votersLeft++
		}
	}
	return r
}

// reasons describes the risks. There are none if the node is safe to stop.
func (r stopRisks) reasons() (all []string) {
	add := func(partitions []string, format string) {
		if len(partitions) > 0 {
			all = append(all, fmt.Sprintf(format, abbreviate(partitions)))
		}
	}
	add(r.movable, "it still leads %s")
	add(r.offline, "%s would have no in-sync replica")
	add(r.readOnly, "%s would have fewer in-sync replicas than "+minInsyncKey)
	if r.voters > 0 && 2*r.votersLeft <= r.voters {
		all = append(all, fmt.Sprintf("the metadata quorum would have only %d of its %d voters", r.votersLeft, r.voters))
	}
	if len(all) > 0 && len(r.stopped) > 0 {
		all = append(all, fmt.Sprintf("the nodes %v are down or in maintenance", r.stopped))
	}
	return all
}
