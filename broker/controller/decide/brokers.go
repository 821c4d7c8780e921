package decide

import (
	"encoding/binary"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/config"
	"odradek/broker/metadata"
	"odradek/broker/protocol/health"
)

// Extensions to Kafka's BrokerRegistration request.
const (
	// ControllerListener is the name of the listener that holds the node's controller address. Any
	// other listener is for clients.
	ControllerListener = "CONTROLLER"
	// PreviousIncarnationsTag is a tagged field with the 16-byte incarnation IDs of earlier
	// processes on the same disk. The node's logs have lost no data since any of those processes
	// ran.
	//
	// PreviousBrokerEpoch alone is not enough. A process can crash after the controller has
	// registered it, but before it has stored its new epoch. The next process then sends an
	// outdated epoch, and the controller would assume that data was lost.
	PreviousIncarnationsTag = 1 << 20
	// MaxPreviousIncarnations limits the number of IDs in PreviousIncarnationsTag.
	MaxPreviousIncarnations = 64
	// KeptLogsTag is an empty tagged field. It means that the node has a new metadata directory,
	// but has kept all directories with replicas.
	KeptLogsTag = 1<<20 + 2
	// LastEpochTag is an 8-byte tagged field with the last broker epoch that the node's disk
	// received. The controller uses it to reject a disk that has since been replaced. The field is
	// absent for a new disk, and for a replaced disk that an operator has put back into service.
	LastEpochTag = 1<<20 + 3
	// ReinstatedTag is an empty tagged field. It means that an operator has put a replaced disk back
	// into service.
	ReinstatedTag = 1<<20 + 4
	// SurvivingLogsTag is for a node with a new metadata directory that has kept only some directories
	// with replicas. It lists the logs in those as topic-partition, separated by slashes.
	SurvivingLogsTag = 1<<20 + 5
)

// RegisterBroker registers a process under its node ID. The process starts fenced. The node's
// previous process loses its leaderships and ISR memberships in the same batch.
//
// A node still has all of its data if it stopped cleanly or its machine has not rebooted. It proves
// that by sending its previous broker epoch. KIP-966 recognizes only the clean shutdown, but the
// writes of a crashed process stay readable in the page cache until the machine stops. In any other
// case the logs may have lost acknowledged records, so the node also leaves all ELRs.
//
// As in Kafka, a registration is rejected while the previous process may be running. The exception
// is a new process that proves that it has the previous process's data. It then holds the same
// directory lock, so the previous process must have exited. The same directory ID alone proves
// nothing, since a clone of the disk has it too.
func (p *Plan) RegisterBroker(req *kmsg.BrokerRegistrationRequest) *kmsg.BrokerRegistrationResponse {
	resp := req.ResponseKind().(*kmsg.BrokerRegistrationResponse)
	resp.BrokerEpoch = -1
	image := p.Image()
	broker, code := readRegistration(req)
	if code == nil {
		code = p.readFeatures(req, broker)
	}
	if code == nil {
		code = p.checkRegistration(req, broker)
	}
	if code != nil {
		resp.ErrorCode = code.Code
		return resp
	}
	old := image.Brokers[broker.ID]
	if old != nil && old.IncarnationID == broker.IncarnationID {
		resp.BrokerEpoch = old.Epoch // a retry after a lost response
		return resp
	}
	broker.Epoch = int64(p.base.Version) + 1
	lostDisk := old != nil && old.DirectoryID != broker.DirectoryID && !hasTag(&req.UnknownTags, KeptLogsTag)
	if old != nil {
		broker.Epoch = max(broker.Epoch, old.Epoch+1)
		if lostDisk || old.DirectoryID == broker.DirectoryID && old.Is(metadata.ReplacedDisk) {
			broker.Features = append(broker.Features, metadata.FeatureRange{Name: metadata.ReplacedDisk})
		}
		if old.Is(metadata.AcksAlone) {
			broker.Features = append(broker.Features, metadata.FeatureRange{Name: metadata.AcksAlone})
		}
	}
	resp.BrokerEpoch = broker.Epoch
	p.add(&metadata.BrokerRecord{Broker: *broker})
	if old != nil {
		p.cordon(broker, old.Cordoned) // until a heartbeat changes it
		p.leave(broker.ID, departure{lostData: !intact(req, old, broker), lostDisk: lostDisk, surviving: survivingLogs(req)})
	} else if broker.Serves() {
		// The node ID is not registered, but partitions may still list it from an earlier
		// registration. Nothing proves that this process has the data of those replicas.
		p.leave(broker.ID, departure{lostData: true, lostDisk: !hasTag(&req.UnknownTags, LastEpochTag)})
	}
	if hasTag(&req.UnknownTags, ReinstatedTag) {
		p.reinstate(broker.ID)
	}
	return resp
}

// logNames is a set of partitions by the names of their directories.
type logNames map[string]bool

func (n logNames) has(topic *metadata.Topic, index int) bool {
	return len(n) > 0 && n[topic.Name+"-"+strconv.Itoa(index)]
}

func survivingLogs(req *kmsg.BrokerRegistrationRequest) logNames {
	names := logNames{}
	req.UnknownTags.Each(func(tag uint32, value []byte) {
		if tag == SurvivingLogsTag {
			for name := range strings.SplitSeq(string(value), "/") {
				names[name] = true
			}
		}
	})
	return names
}

// reinstate makes a node the last known leader of its partitions that have no candidate. They
// forgot it when its disk was replaced, and would otherwise never get a leader again. Like any
// replica that may have lost records, it leads only after the logs have been compared.
func (p *Plan) reinstate(id int32) {
	for topic := range p.Image().AllTopics() {
		for index, partition := range topic.Partitions {
			hasCandidate := len(partition.ISR)+len(partition.ELR) > 0 || partition.LastKnownLeader != metadata.NoLeader
			if !hasCandidate && slices.Contains(partition.Replicas, id) {
				next := *partition
				next.LastKnownLeader, next.PartitionEpoch = id, next.PartitionEpoch+1
				p.setPartition(topic, int32(index), &next, p.lastInSync(topic, int32(index), partition))
			}
		}
	}
}

func readRegistration(req *kmsg.BrokerRegistrationRequest) (*metadata.Broker, *kerr.Error) {
	broker := &metadata.Broker{ID: req.BrokerID, IncarnationID: req.IncarnationID, Fenced: true}
	if req.Rack != nil {
		broker.Rack = *req.Rack
	}
	if len(req.LogDirs) < 1 || req.BrokerID < 0 {
		return nil, kerr.InvalidRegistration
	}
	broker.DirectoryID = req.LogDirs[0] // the metadata directory; only the node tracks the others
	for _, listener := range req.Listeners {
		if listener.Name == ControllerListener {
			broker.ControllerAddress = joinHostPort(listener.Host, int32(listener.Port))
		} else if broker.Host == "" {
			broker.Host, broker.Port = listener.Host, int32(listener.Port)
		}
	}
	if broker.ControllerAddress == "" || broker.DirectoryID == (metadata.UUID{}) || broker.IncarnationID == (metadata.UUID{}) {
		return nil, kerr.InvalidRegistration
	}
	return broker, nil
}

func (p *Plan) checkRegistration(req *kmsg.BrokerRegistrationRequest, broker *metadata.Broker) *kerr.Error {
	image := p.Image()
	if req.ClusterID != "" && req.ClusterID != image.ClusterID {
		return kerr.InconsistentClusterID
	}
	if old := image.Brokers[broker.ID]; old != nil && old.IncarnationID != broker.IncarnationID {
		if retired(req, old, broker) || !intact(req, old, broker) && p.running(old, broker) {
			return kerr.DuplicateBrokerRegistration
		}
	}
	for id, other := range image.Brokers {
		if id != broker.ID && other.DirectoryID == broker.DirectoryID {
			return kerr.InvalidRegistration // the disk belongs to another node
		}
	}
	return nil
}

// retired reports whether a registration comes from an old disk that another disk has since
// replaced under the same node ID. It returns false if the registering disk has the newer broker
// epoch, because that means that the metadata was rolled back.
func retired(req *kmsg.BrokerRegistrationRequest, old, broker *metadata.Broker) (is bool) {
	req.UnknownTags.Each(func(tag uint32, value []byte) {
		if tag == LastEpochTag && len(value) == 8 {
			is = old.DirectoryID != broker.DirectoryID && int64(binary.BigEndian.Uint64(value)) < old.Epoch
		}
	})
	return is
}

// running reports whether the registered process old may still be running when successor registers
// with the same node ID.
func (p *Plan) running(old, successor *metadata.Broker) bool {
	if p.settings.Running == nil {
		return !old.Fenced && old.DirectoryID != successor.DirectoryID
	}
	return p.settings.Running(old)
}

// intact reports whether a node returns with all the data that it had under its last registration.
func intact(req *kmsg.BrokerRegistrationRequest, old, broker *metadata.Broker) bool {
	if old.DirectoryID != broker.DirectoryID {
		return false
	}
	if req.PreviousBrokerEpoch == old.Epoch {
		return true
	}
	found := false
	req.UnknownTags.Each(func(tag uint32, value []byte) {
		if tag != PreviousIncarnationsTag {
			return
		}
		for n := 0; len(value) >= len(old.IncarnationID) && n < MaxPreviousIncarnations; n++ {
			found = found || metadata.UUID(value[:16]) == old.IncarnationID
			value = value[16:]
		}
	})
	return found
}

// Heartbeat handles a broker heartbeat. It unfences a node that has caught up with the metadata and
// asks to be unfenced. It also fences a node on request, and drives controlled shutdown.
//
// A heartbeat lists cordoned directories (KIP-1066) only if all of the node's directories are
// cordoned. The controller needs no more detail, because each node chooses the directories for its
// own replicas.
//
// A controlled shutdown takes two steps. The first heartbeat that requests it moves all leaderships
// away from the node. A later heartbeat permits the shutdown, so that the other nodes have one
// round trip to learn of the new leaders.
func (p *Plan) Heartbeat(req *kmsg.BrokerHeartbeatRequest) *kmsg.BrokerHeartbeatResponse {
	resp := req.ResponseKind().(*kmsg.BrokerHeartbeatResponse)
	broker := p.Image().Brokers[req.BrokerID]
	if code := checkEpoch(broker, req.BrokerEpoch); code != nil {
		resp.ErrorCode = code.Code
		return resp
	}
	offset := req.CurrentMetadataOffset
	resp.IsCaughtUp = offset >= broker.Epoch || offset >= int64(p.base.Version)
	broker = p.markAcksAlone(broker, hasTag(&req.UnknownTags, AcksAloneTag) || broker.Fenced && broker.Is(metadata.AcksAlone))
	p.cordon(broker, len(req.CordonedLogDirs) > 0)
	switch {
	case req.WantShutdown && (broker.Fenced || broker.ShuttingDown):
		p.setState(broker, true, true)
		resp.ShouldShutdown = true
	case req.WantShutdown:
		p.setState(broker, false, true)
		p.leave(broker.ID, departure{tails: TailsOf(health.Attached[health.Report](&req.UnknownTags).Handover)})
	case req.WantFence && !broker.Fenced:
		p.Fence(broker.ID)
	case !req.WantFence && broker.Fenced && resp.IsCaughtUp:
		p.setState(broker, false, false)
		p.electLeaderless()
		p.growTopics()
	}
	resp.IsFenced = p.Image().Brokers[req.BrokerID].Fenced
	return resp
}

func checkEpoch(broker *metadata.Broker, epoch int64) *kerr.Error {
	if broker == nil {
		return kerr.BrokerIDNotRegistered
	}
	if broker.Epoch != epoch {
		return kerr.StaleBrokerEpoch
	}
	return nil
}

// Fence fences a node and removes it from all leaderships and ISRs. Its logs are presumed intact,
// so it stays in ELRs.
func (p *Plan) Fence(id int32) {
	broker := p.Image().Brokers[id]
	if broker == nil || broker.Fenced {
		return
	}
	p.setState(broker, true, broker.ShuttingDown)
	p.leave(id, departure{fenced: true})
}

// UnregisterBroker permanently removes a node.
func (p *Plan) UnregisterBroker(req *kmsg.UnregisterBrokerRequest) *kmsg.UnregisterBrokerResponse {
	resp := req.ResponseKind().(*kmsg.UnregisterBrokerResponse)
	broker := p.Image().Brokers[req.BrokerID]
	if broker == nil {
		resp.ErrorCode, resp.ErrorMessage = failf(kerr.BrokerIDNotRegistered, "Broker ID %d is not currently registered", req.BrokerID).wire()
		return resp
	}
	p.add(&metadata.RemoveBrokerRecord{ID: broker.ID, Epoch: broker.Epoch})
	p.leave(broker.ID, departure{})
	p.uncordon(broker.ID)
	p.unlistNode(broker.ID)
	p.forgetVoter(broker.ID)
	return resp
}

// uncordon deletes the cordoned directories setting of a removed node, because another node may
// reuse its ID.
func (p *Plan) uncordon(id int32) {
	resource := metadata.ConfigResource{Type: metadata.ResourceBroker, Name: strconv.Itoa(int(id))}
	if _, set := p.Image().Config(resource)[config.CordonedDirs]; set {
		p.add(&metadata.ConfigRecord{Resource: resource, Key: config.CordonedDirs, Remove: true})
	}
}

func (p *Plan) setState(broker *metadata.Broker, fenced, shuttingDown bool) {
	if broker.Fenced == fenced && broker.ShuttingDown == shuttingDown {
		return
	}
	p.add(&metadata.BrokerStateRecord{ID: broker.ID, Epoch: broker.Epoch, Fenced: fenced, ShuttingDown: shuttingDown})
}

// cordon sets whether a node is excluded from new replica placements.
func (p *Plan) cordon(broker *metadata.Broker, cordoned bool) {
	if broker.Cordoned != cordoned {
		p.add(&metadata.CordonRecord{ID: broker.ID, Epoch: broker.Epoch, Cordoned: cordoned})
	}
}

// departure describes the state of a node that is being removed from its ISRs. lostData means that
// the node may have lost some records. lostDisk means that it has lost all of them, except in the
// surviving logs.
type departure struct {
	lostData, lostDisk bool
	surviving          logNames
	// fenced is set if the node keeps its registration. A partition that it fails to leave may be
	// unavailable, but loses nothing.
	fenced bool
	// tails is set if the node has handed over. Its heirs are preferred as the new leaders.
	tails Tails
}

// leave removes a node from all ISRs, and from the ELRs if it may have lost data. It elects new
// leaders for the partitions that the node led. The node must already be inactive in the image.
func (p *Plan) leave(id int32, how departure) {
	defer p.expect(departed(id))()
	p.leaveKept(id, how)
	for topic := range p.Image().AllTopics() {
		for index, partition := range topic.Partitions {
			if !slices.Contains(partition.Replicas, id) {
				continue
			}
			how, c := how, p.change(topic, partition)
			how.lostDisk = how.lostDisk && !how.surviving.has(topic, index)
			c.targetISR = slices.DeleteFunc(slices.Clone(partition.ISR), func(n int32) bool { return n == id })
			if partition.Leader == id {
				candidates := nodeSet(c.targetISR).minus(partition.Removing).where(c.acceptable)
				if heirs := how.tails.heirs(tailKey{topic.Name, int32(index)}, candidates); len(heirs) > 0 && len(heirs) < len(candidates) {
					c.acceptable = heirs.has
				}
			}
			if how.lostData {
				c.lostData = []int32{id}
			}
			if how.lostDisk {
				c.lostDisk = []int32{id}
			}
			key := metadata.PartitionID{TopicID: topic.ID, Index: int32(index)}
			left := p.leftISR[key]
			if slices.Contains(partition.ISR, id) {
				c.leftInBatch, left = left, append(left, id)
				if before := p.base.TopicByID(topic.ID).Partition(key.Index); before != nil && slices.Contains(c.leftInBatch, before.Leader) {
					c.lastLeader = before.Leader
				}
				leader := p.Image().Brokers[partition.Leader]
				c.endsEpoch = leader != nil && leader.Is(metadata.RedirectsReads)
			}
			if skipped := p.commitOrSkip(topic, int32(index), c); !skipped {
				p.leftISR[key] = without(left, c.lostData)
			} else if !how.fenced {
				p.withdraw(topic, int32(index), id, how)
			}
		}
	}
}

// electLeaderless tries to elect a leader for every partition without one. It is called after a
// node has returned.
func (p *Plan) electLeaderless() {
	for topic := range p.Image().AllTopics() {
		for index, partition := range topic.Partitions {
			if partition.Leader == metadata.NoLeader {
				p.commitOrSkip(topic, int32(index), p.change(topic, partition))
			}
		}
	}
}
