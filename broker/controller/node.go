package controller

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/controller/decide"
	"odradek/broker/controller/internal/datadir"
	"odradek/broker/env/buggify"
	"odradek/broker/metadata"
	"odradek/broker/protocol/health"
	"odradek/broker/protocol/logreport"
)

// The backoff after a rejected registration starts at registrationRetryMin, and doubles up to
// registrationRetry. It starts short because the first rejection is often temporary: the active
// controller only needs to verify that this node's previous process has exited.
const (
	registrationRetryMin = 20 * time.Millisecond
	registrationRetry    = 500 * time.Millisecond
)

// runSession registers this node and keeps its session alive until ctx is done.
func (c *Controller) runSession(ctx context.Context) {
	defer close(c.sessionDone)
	select {
	case <-c.voterStatusKnown:
	case <-ctx.Done():
		return
	}
	if c.listed.Load() && !c.state.Listed {
		c.state.Listed = true
		if err := c.state.Save(); err != nil {
			c.fail(fmt.Errorf("%s: %w", datadir.StateName, err))
		}
	}
	for ctx.Err() == nil && !c.failed() {
		if !c.register(ctx) {
			return
		}
		if !c.sendHeartbeats(ctx) {
			c.cfg.Logger.Warn("an operator has removed this node from the cluster: it can be stopped, and joins again when it is started")
			c.epoch.Store(-1)
			close(c.removed)
			return
		}
	}
}

// register registers this process, with retries. It returns false after a fatal error or when ctx
// is done.
func (c *Controller) register(ctx context.Context) bool {
	var conflict idConflict
	for pause := registrationRetryMin; ctx.Err() == nil && !c.failed(); pause = min(2*pause, registrationRetry) {
		resp, _, err := c.send(ctx, c.registration())
		if err != nil {
			return false
		}
		registered := resp.(*kmsg.BrokerRegistrationResponse)
		switch err := kerr.ErrorForCode(registered.ErrorCode); err {
		case nil:
			c.epoch.Store(registered.BrokerEpoch)
			if err := c.state.Registered(registered.BrokerEpoch); err != nil {
				c.fail(fmt.Errorf("%s: %w", datadir.StateName, err))
				return false
			}
			c.health.registered()
			c.endReinstatement()
			c.cfg.Logger.Info("registered", "epoch", registered.BrokerEpoch)
			return true
		case diverged:
			c.stopAhead()
			return false
		case kerr.InconsistentClusterID:
			c.fail(fmt.Errorf("node %d belongs to cluster %s according to %s, but the active controller belongs to another cluster: check log.dirs and controller.quorum.voters: %w",
				c.cfg.NodeID, c.KnownClusterID(), c.identity.File, err))
			return false
		case kerr.InvalidRegistration:
			c.fail(fmt.Errorf("registration of node %d refused: check that no other node has this node.id or a copy of the data directory (%s), "+
				"and that the active controller has not logged this node's release as too old: %w", c.cfg.NodeID, c.identity.File, err))
			return false
		default:
			if c.stopIfTaken(&conflict, registered) {
				return false
			}
			c.rejected.Store(true)
			if err == kerr.UnsupportedVersion {
				err = fmt.Errorf("the cluster has finalized features that this release does not know: start the node with the release that the other nodes run: %w", err)
			}
			if (pause == registrationRetry || registered.ErrorCode != kerr.DuplicateBrokerRegistration.Code) && c.notices.due("registration "+err.Error(), time.Now()) {
				c.cfg.Logger.Warn("registration refused, will retry", "node.id", c.cfg.NodeID, "error", err)
			}
			select {
			case <-time.After(pause):
			case <-ctx.Done():
			}
		}
	}
	return false
}

func (c *Controller) registration() *kmsg.BrokerRegistrationRequest {
	req := kmsg.NewPtrBrokerRegistrationRequest()
	req.BrokerID = c.cfg.NodeID
	req.ClusterID = c.KnownClusterID()
	req.IncarnationID = c.incarnation
	req.LogDirs = [][16]byte{c.identity.DirectoryID}
	for _, id := range datadir.IDs(c.usableDirs()) {
		if id != c.identity.DirectoryID {
			req.LogDirs = append(req.LogDirs, id)
		}
	}
	previous, known := c.state.Claims()
	req.PreviousBrokerEpoch = previous
	if c.cfg.Rack != "" {
		req.Rack = &c.cfg.Rack
	}
	var incarnations []byte
	for _, id := range known {
		incarnations = append(incarnations, id[:]...)
	}
	req.UnknownTags.Set(decide.PreviousIncarnationsTag, incarnations)
	if epoch := c.retiredAt(); epoch > 0 {
		req.UnknownTags.Set(decide.LastEpochTag, binary.BigEndian.AppendUint64(nil, uint64(epoch)))
	}
	if c.identity.Cluster() == "" { // the metadata directory is new, but the partition logs may not be
		if datadir.AllUsed(c.cfg.Disk, c.cfg.DataDirs) {
			req.UnknownTags.Set(decide.KeptLogsTag, nil)
		} else if logs := datadir.Logs(c.cfg.Disk, c.cfg.DataDirs); len(logs) > 0 {
			req.UnknownTags.Set(decide.SurvivingLogsTag, []byte(strings.Join(logs, "/")))
		}
	}
	if c.reinstated {
		req.UnknownTags.Set(decide.ReinstatedTag, nil)
	}
	c.historyReport().attach(&req.UnknownTags)
	client := kmsg.NewBrokerRegistrationRequestListener()
	client.Name, client.Host, client.Port = "PLAINTEXT", c.cfg.Host, uint16(c.cfg.Port)
	controller := kmsg.NewBrokerRegistrationRequestListener()
	controller.Name = decide.ControllerListener
	controller.Host, controller.Port = splitAddress(c.listener.Advertised)
	req.Listeners = append(req.Listeners, client, controller)
	features := append(metadata.SupportedFeatures(), c.upgrade.release.Range())
	for _, e := range c.cfg.Endpoints {
		features = append(features, e.Range())
	}
	for _, mark := range c.marks() {
		features = append(features, metadata.FeatureRange{Name: mark})
	}
	for _, f := range features {
		feature := kmsg.NewBrokerRegistrationRequestFeature()
		feature.Name, feature.MinSupportedVersion, feature.MaxSupportedVersion = f.Name, f.Min, f.Max
		req.Features = append(req.Features, feature)
	}
	return req
}

// marks returns the flags with which the node registers.
func (c *Controller) marks() (marks []string) {
	marks = append(marks, metadata.KnowsNeutralBase)
	if c.cfg.DialsOut {
		marks = append(marks, metadata.DialsOut)
	}
	if c.wantsVote() {
		marks = append(marks, metadata.Votes)
	}
	if c.hasControllerRole() {
		marks = append(marks, metadata.Controls)
	}
	if c.cfg.Host == "" {
		marks = append(marks, metadata.OnlyController)
	}
	if c.cfg.Host != "" && c.cfg.StoreURL != "" {
		marks = append(marks, metadata.StoreMark(c.cfg.StoreURL), metadata.ConfirmsTier)
	}
	if c.cfg.Logs != nil {
		marks = append(marks, metadata.ReportsLogs, metadata.VerifiesLastCopy, metadata.HandsOver)
	}
	if c.cfg.RedirectsReads {
		marks = append(marks, metadata.RedirectsReads)
	}
	if c.defaultSession {
		marks = append(marks, metadata.ShortSession)
	}
	if c.unverified.Load() {
		marks = append(marks, metadata.UnverifiedLogs)
	}
	return marks
}

// hasControllerRole reports whether this node has the controller role.
func (c *Controller) hasControllerRole() bool {
	_, listed := c.cfg.Controllers[c.cfg.NodeID]
	return c.cfg.Controls || listed || len(c.cfg.Controllers)+len(c.cfg.Bootstrap) == 0
}

// KnownClusterID returns the cluster ID from meta.properties, or else the configured one.
func (c *Controller) KnownClusterID() string {
	if id := c.identity.Cluster(); id != "" {
		return id
	}
	return c.cfg.ClusterID
}

// sendHeartbeats keeps the session alive until the registration becomes invalid. It sends a
// heartbeat every interval, and immediately when:
//
//   - the active controller changes, so that the new one has a connection to monitor;
//   - the logs have been opened;
//   - there is a new report about a leaderless partition, or about health;
//   - the local metadata has caught up with the registration.
//
// It returns false if the node was unregistered. As in Kafka, the process then does not register
// again.
func (c *Controller) sendHeartbeats(ctx context.Context) bool {
	ready := c.cfg.Ready
	for ctx.Err() == nil {
		leaderChanged := c.leaderChanged.Next()
		healthChanged := c.health.changed.Next()
		image, imageChanged := c.dispatch.changed()
		if c.state.Restored && c.isRegisteredIn(image) {
			if err := c.finishRestore(); err != nil {
				c.fail(fmt.Errorf("%s: %w", datadir.StateName, err))
				return true
			}
		}
		logsOpen := c.isReady()
		if logsOpen {
			if err := c.state.NoteRecovered(c.isRecovered); err != nil {
				c.fail(fmt.Errorf("%s: %w", datadir.StateName, err))
				return true
			}
		}
		if err := c.checkCurrentPeers(ctx, image); err != nil {
			c.fail(err)
			return true
		}
		wantFence := !logsOpen || !c.isRegisteredIn(image) || !c.upgrade.admitted
		sentAt := time.Now()
		resp, version, err := c.heartbeat(ctx, image, wantFence, false)
		if err != nil {
			if ctx.Err() != nil || c.isClosing() {
				return true
			}
			c.cfg.Logger.Warn("heartbeat to the active controller failed", "error", err)
			select { // unlike a timeout, a rejection arrives immediately
			case <-time.After(c.cfg.HeartbeatInterval - time.Since(sentAt)):
			case <-leaderChanged:
			case <-ctx.Done():
			}
			continue
		}
		switch {
		case resp.ErrorCode == diverged.Code:
			c.stopAhead()
			return true
		case resp.ErrorCode == kerr.StaleBrokerEpoch.Code && c.stopIfReplaced(resp):
			return true
		case resp.ErrorCode != 0:
			c.cfg.Logger.Warn("registration is no longer valid", "error", kerr.ErrorForCode(resp.ErrorCode))
			return resp.ErrorCode != kerr.BrokerIDNotRegistered.Code
		}
		if err := errors.Join(c.state.RetrySave(), c.adoptFormer(resp)); err != nil {
			c.fail(fmt.Errorf("%s: %w", datadir.StateName, err))
			return true
		}
		c.health.record(resp, version)
		c.updateLease(resp, sentAt)
		c.catchUp(ctx, sentAt, version)
		session := sessionTimeoutOf(resp, c.cfg.SessionTimeout)
		pause, expiry := min(c.cfg.HeartbeatInterval, session/2), sentAt.Add(session)
		if c.defaultSession {
			pause = min(pause, shortLease/3)
		}
		if resp.IsFenced {
			c.session.Store(0)
		} else {
			c.session.Store(int64(session))
		}
		if logsOpen {
			ready = nil // this heartbeat reported that the logs are open
		}
		if c.health.hasProblem() || c.lease.is(health.Ending) {
			pause = min(pause, health.ReviewInterval) // The verdict arrives in a response.
		}
		interval := time.NewTimer(pause)
		for waiting := true; waiting; {
			select {
			case <-leaderChanged:
				waiting = false
			case <-healthChanged:
				waiting = false
			case <-ready:
				waiting = false
			case <-c.logReportsChanged(logsOpen):
				waiting = false
			case <-imageChanged:
				image, imageChanged = c.dispatch.changed()
				c.inheritLease(image)
				waiting = !c.wantsHeartbeat(image, wantFence)
			case <-interval.C:
				if waiting = buggify.Fires(buggify.SkipHeartbeat) && time.Until(expiry) > pause*3/2; waiting {
					interval.Reset(pause)
				}
			case <-ctx.Done():
				waiting = false
			}
		}
		interval.Stop()
	}
	return true
}

// logReportsChanged returns the channel that signals new log reports. It returns nil while the logs
// are being opened, because the first heartbeat after that carries all reports.
func (c *Controller) logReportsChanged(logsOpen bool) <-chan struct{} {
	if c.cfg.Logs == nil || !logsOpen {
		return nil
	}
	return c.cfg.Logs.LogReportsChanged()
}

// wantsHeartbeat reports whether a new image calls for an immediate heartbeat. wantedFence is the
// WantFence flag of the last heartbeat. A heartbeat is needed if:
//
//   - this node last asked to stay fenced, but can now be unfenced;
//   - the image shows the node as fenced, although it asked to be unfenced; or
//   - the node's cordoned state in the image is out of date.
func (c *Controller) wantsHeartbeat(image *metadata.Image, wantedFence bool) bool {
	if !c.isReady() || !c.isRegisteredIn(image) {
		return false
	}
	self := image.Brokers[c.cfg.NodeID]
	return wantedFence || self.Fenced || self.Cordoned != (c.cordoned(image) != nil)
}

// cordoned returns the IDs of the data directories if all of them are cordoned, and nil otherwise.
func (c *Controller) cordoned(image *metadata.Image) (ids [][16]byte) {
	if c.cfg.Cordoned == nil {
		return nil
	}
	paths := c.cfg.Cordoned(image)
	for _, d := range c.cfg.DataDirs {
		if d.Err != nil {
			continue
		}
		if !slices.Contains(paths, d.Path) {
			return nil
		}
		ids = append(ids, d.ID)
	}
	return ids
}

// isRegisteredIn reports whether an image includes this process's registration.
func (c *Controller) isRegisteredIn(image *metadata.Image) bool {
	broker := image.Brokers[c.cfg.NodeID]
	return broker != nil && broker.Epoch == c.epoch.Load()
}

func (c *Controller) isReady() bool {
	if c.cfg.Ready == nil {
		return true
	}
	select {
	case <-c.cfg.Ready:
		return true
	default:
		return false
	}
}

func (c *Controller) heartbeat(ctx context.Context, image *metadata.Image, wantFence, wantShutdown bool) (*kmsg.BrokerHeartbeatResponse, uint64, error) {
	ctx, cancel := context.WithTimeout(ctx, c.cfg.SessionTimeout)
	defer cancel()
	req := kmsg.NewPtrBrokerHeartbeatRequest()
	req.BrokerID, req.BrokerEpoch = c.cfg.NodeID, c.epoch.Load()
	req.CurrentMetadataOffset = int64(min(image.Version, math.MaxInt64))
	req.WantFence, req.WantShutdown = wantFence, wantShutdown
	req.CordonedLogDirs = c.cordoned(image)
	if c.isFull() {
		req.UnknownTags.Set(fullTag, nil)
	}
	if c.cfg.Logs != nil && !wantFence {
		logreport.Attach(req, c.cfg.Logs.LogReports())
	}
	leased, handover := c.claimLease()
	if leased {
		req.UnknownTags.Set(decide.AcksAloneTag, nil)
	}
	c.health.attach(req, handover, c.lease.leaving.Load())
	history := c.historyReport()
	history.attach(&req.UnknownTags)
	reply, version, err := c.send(ctx, req)
	if err != nil {
		return nil, 0, err
	}
	resp := reply.(*kmsg.BrokerHeartbeatResponse)
	if resp.ErrorCode == 0 && c.isRegisteredIn(image) {
		c.rejoin.finish(history.floor)
	}
	return resp, version, nil
}

func splitAddress(address string) (host string, port uint16) {
	host, text, err := net.SplitHostPort(address)
	if err != nil {
		return address, 0
	}
	number, _ := strconv.ParseUint(text, 10, 16)
	return host, uint16(number)
}
