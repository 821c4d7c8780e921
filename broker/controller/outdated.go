package controller

import (
	"context"
	"fmt"
	"path"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/controller/internal/datadir"
	"odradek/broker/metadata"
)

// obsoleteProbeTimeout limits the probes of obsolete registrations (see upgrade.go). It delays a start
// only while such a registration names an address that drops connection attempts.
const obsoleteProbeTimeout = time.Second

// checkStoredPeers returns an error if an obsolete process from the stored metadata is running. It
// changes no file, so that the node's previous program finds its directory as it left it.
func (c *Controller) checkStoredPeers() error {
	if len(c.cfg.Controllers)+len(c.cfg.Bootstrap) == 0 {
		return nil
	}
	log, _ := readLog(c.cfg.Disk, path.Join(c.cfg.Dir, quorumDir)) // openQuorum reports damage
	suspects := c.upgrade.suspects(log.image)
	// A copy must not dial its original, whose processes have the same registrations (relocation.go).
	if len(suspects) == 0 || !overlap(append([]string{c.cfg.Advertise}, c.addresses.configured...), log.addresses()) {
		return nil
	}
	state, err := datadir.ReadState(c.cfg.Disk, c.cfg.Dir)
	if err != nil {
		return err
	}
	c.addresses.set(state.Former)
	return c.upgrade.check(c.runningAmong(context.Background(), suspects))
}

// checkCurrentPeers runs the upgrade guard before a heartbeat. It returns an error if this process
// must exit.
func (c *Controller) checkCurrentPeers(ctx context.Context, image *metadata.Image) error {
	leader, _ := c.Leader()
	if !c.upgrade.admitted && c.isRegisteredIn(image) {
		return c.upgrade.admit(image, leader, c.runningAmong(ctx, c.upgrade.suspects(image)))
	}
	if c.upgrade.admitted && c.upgrade.hasObsoleteLeader(image, leader) && c.notices.due("obsolete controller", time.Now()) {
		c.cfg.Logger.Error("the active controller runs a release that is too old for this cluster: stop it, and start it with the release that the other nodes run",
			"node", leader, "release", image.Brokers[leader].Release().String())
	}
	return nil
}

// runningAmong returns the registrations whose processes respond to a probe.
func (c *Controller) runningAmong(ctx context.Context, registrations []*metadata.Broker) []*metadata.Broker {
	running := slices.Clone(registrations)
	var probes sync.WaitGroup
	for i, broker := range registrations {
		probes.Go(func() {
			if probe(ctx, c.cfg.Net, broker, obsoleteProbeTimeout) != probeAlive {
				running[i] = nil
			}
		})
	}
	probes.Wait()
	return slices.DeleteFunc(running, func(broker *metadata.Broker) bool { return broker == nil })
}

// rejectObsolete returns the response to a registration or heartbeat of an obsolete process, and nil
// for any other request. The response to a heartbeat makes the process register again, and the
// response to that makes it exit.
func (c *Controller) rejectObsolete(image *metadata.Image, req kmsg.Request) kmsg.Response {
	switch req := req.(type) {
	case *kmsg.BrokerHeartbeatRequest:
		if sender := image.Brokers[req.BrokerID]; c.upgrade.isObsolete(sender) && sender.Epoch == req.BrokerEpoch {
			resp := req.ResponseKind().(*kmsg.BrokerHeartbeatResponse)
			resp.ErrorCode = kerr.StaleBrokerEpoch.Code
			return resp
		}
	case *kmsg.BrokerRegistrationRequest:
		sender := &metadata.Broker{}
		for _, f := range req.Features {
			sender.Features = append(sender.Features, metadata.FeatureRange{Name: f.Name, Min: f.MinSupportedVersion, Max: f.MaxSupportedVersion})
		}
		if !c.upgrade.isObsolete(sender) {
			return nil
		}
		if c.notices.due(fmt.Sprintf("obsolete node %d", req.BrokerID), time.Now()) {
			c.cfg.Logger.Error("node rejected: its release is too old for this cluster. Start it with the release that the other nodes run. If several nodes are that old, "+
				c.upgrade.advice(), "node", req.BrokerID, "release", sender.Release().String())
		}
		resp := req.ResponseKind().(*kmsg.BrokerRegistrationResponse)
		resp.ErrorCode, resp.BrokerEpoch = kerr.InvalidRegistration.Code, -1
		return resp
	}
	return nil
}

// logOutdated logs that a node's registration was rejected because its release can't read the
// cluster's metadata. The rejected node itself logs only an unsupported version error if it runs an
// older release. This message explains the cause to an operator who has downgraded that node.
func (c *Controller) logOutdated(req *kmsg.BrokerRegistrationRequest, resp *kmsg.BrokerRegistrationResponse) {
	if resp.ErrorCode != kerr.UnsupportedVersion.Code || !c.notices.due(fmt.Sprintf("outdated node %d", req.BrokerID), time.Now()) {
		return
	}
	c.cfg.Logger.Error("node refused: its release does not know the features that the cluster has finalized; start it with the release that the other nodes run",
		"node", req.BrokerID, "metadata.version", metadata.LevelName(c.Image().Level()))
}
