package chaos

import (
	"cmp"
	"errors"
	"fmt"
	"time"
)

// PlanVersion is the version of the format that this package reads and writes.
const PlanVersion = 1

// A Plan determines a simulation: two simulations of the same plan and the same broker build are
// identical.
type Plan struct {
	Version   int          `json:"odradek_plan"`
	Seed      uint64       `json:"seed"` // for all random choices that are not in the plan
	Phases    Phases       `json:"phases"`
	Cluster   Cluster      `json:"cluster"`
	Producers []Producer   `json:"producers"` // named producer-1, producer-2 … in this order
	Consumers []Consumer   `json:"consumers"` // named consumer-1, consumer-2 … in this order
	Deleters  []Deleter    `json:"deleters,omitempty"`
	Copiers   []Copier     `json:"copiers,omitempty"`
	Groups    []Group      `json:"groups,omitempty"`
	Shares    []ShareGroup `json:"shares,omitempty"`
	Side      SideClients  `json:"side,omitzero"`
	Activity  *Activity    `json:"activity,omitempty"`
	App       *App         `json:"app,omitempty"`
	Schedule  Schedule     `json:"schedule"`
	// ResumeWithin, if set, requires service between that long after the first fault and the end of the
	// fault phase (see lasting.go).
	ResumeWithin Duration `json:"resume_within,omitzero"`
	// Core, if set, is the last part of the fault phase, in which only some nodes are healed and must
	// serve (see core.go).
	Core Duration `json:"core,omitzero"`
	// DiskBounds, if set, limit what stored data may cost.
	DiskBounds DiskBounds `json:"disk_bounds,omitzero"`
	// Reassignments and ReplicaMoves are operator requests that run alongside the faults.
	Reassignments []Reassignment `json:"reassignments,omitempty"`
	ReplicaMoves  []ReplicaMove  `json:"replica_moves,omitempty"`
	// Operations are an operator's commands for nodes.
	Operations []NodeOperation `json:"operations,omitempty"`
	// Rights are ACL changes that run alongside the faults.
	Rights []RightsChange `json:"rights,omitempty"`
	Tenant *Tenant        `json:"tenant,omitempty"`
	// VoterChanges are changes of the metadata quorum that run alongside the faults.
	VoterChanges []VoterChange   `json:"voter_changes,omitempty"`
	Mirrors      []Mirror        `json:"mirrors,omitempty"`
	Migration    *Migration      `json:"migration,omitempty"`
	Restore      *ClusterRestore `json:"restore,omitempty"`
	// Succession makes each replica the leader in turn, after the clients have stopped and before
	// the final read.
	Succession bool `json:"succession,omitempty"`
	// Conformance, from 1 to ConformanceParts, selects scripted requests with known responses. A
	// simulation sends them to an additional single-node cluster, which has no faults except restarts.
	Conformance int `json:"conformance,omitempty"`
	// ValidRequests states that the plan's clients send only valid requests. A simulation then reports
	// responses that reject a request as invalid, or do not match it.
	ValidRequests bool `json:"valid_requests,omitempty"`
	// Extremes identifies the settings in Cluster that a generator has set to unusual values within
	// their declared ranges.
	Extremes []Extreme `json:"extremes,omitempty"`
	// Branch, if not nil, makes the simulation diverge at some moment.
	Branch *Branch `json:"branch,omitempty"`
}

// Phases divide a run's virtual time. The package comment describes them.
type Phases struct {
	Calm   Duration `json:"calm"`
	Faults Duration `json:"faults"`
	Heal   Duration `json:"heal"`
	Read   Duration `json:"read"`
}

// FaultsEnd returns the start of the heal phase, when all faults have been undone.
func (p Phases) FaultsEnd() Duration { return p.Calm + p.Faults }

// HealEnd returns the time at which producers stop and the final read starts.
func (p Phases) HealEnd() Duration { return p.FaultsEnd() + p.Heal }

// End returns the length of the run.
func (p Phases) End() Duration { return p.HealEnd() + p.Read }

// Limits of a plan: a simulation is one process on one machine.
const (
	nodesMax      = 9
	topicsMax     = 64
	partitionsMax = 256
	clientsMax    = 64
	backoffMax    = 4000 // milliseconds; less than the clients' metadata refresh interval
	rateMax       = 100_000
	valueBytesMin = 16 // enough for the unique part
	valueBytesMax = 1 << 20
	batchBytesMax = 16 << 20
	keysMax       = 1_000_000
	inFlightMax   = 100
	runMax        = 24 * time.Hour
)

// Validate returns the first error in the plan. The error names the field and its valid values.
func (p *Plan) Validate() error {
	if p.Version != PlanVersion {
		return fmt.Errorf("odradek_plan %d is not supported: this program reads version %d", p.Version, PlanVersion)
	}
	if err := p.Phases.check(); err != nil {
		return err
	}
	if err := p.Cluster.check(); err != nil {
		return err
	}
	if n := len(p.Producers) + len(p.Consumers) + len(p.Deleters) + len(p.Copiers) + len(p.Side.Each()) + p.members(); n > clientsMax {
		return fmt.Errorf("too many clients: got %d, the maximum is %d", n, clientsMax)
	}
	if err := cmp.Or(
		checkEach(&p.Cluster, "producers", p.Producers, (*Producer).check), checkEach(&p.Cluster, "consumers", p.Consumers, (*Consumer).check),
		checkEach(&p.Cluster, "deleters", p.Deleters, (*Deleter).check), checkEach(&p.Cluster, "copiers", p.Copiers, (*Copier).check),
	); err != nil {
		return err
	}
	if len(p.Reassignments) > reassignmentsMax {
		return fmt.Errorf("too many reassignments: got %d, the maximum is %d", len(p.Reassignments), reassignmentsMax)
	}
	for i := range p.Reassignments {
		if err := p.Reassignments[i].check(&p.Cluster, p.Phases); err != nil {
			return fmt.Errorf("reassignments[%d]: %w", i, err)
		}
	}
	if len(p.ReplicaMoves) > replicaMovesMax {
		return fmt.Errorf("too many replica moves: got %d, the maximum is %d", len(p.ReplicaMoves), replicaMovesMax)
	}
	for i := range p.ReplicaMoves {
		if err := p.ReplicaMoves[i].check(&p.Cluster, p.Phases); err != nil {
			return fmt.Errorf("replica_moves[%d]: %w", i, err)
		}
	}
	if len(p.Operations) > operationsMax {
		return fmt.Errorf("too many operations: got %d, the maximum is %d", len(p.Operations), operationsMax)
	}
	for i := range p.Operations {
		if err := p.Operations[i].check(&p.Cluster, p.Phases); err != nil {
			return fmt.Errorf("operations[%d]: %w", i, err)
		}
	}
	if err := cmp.Or(checkEach(&p.Cluster, "groups", p.Groups, (*Group).check), checkEach(&p.Cluster, "shares", p.Shares, (*ShareGroup).check), p.checkSide()); err != nil {
		return err
	}
	if p.App != nil {
		if err := p.App.check(&p.Cluster, p.Phases); err != nil {
			return fmt.Errorf("app: %w", err)
		}
	}
	if err := cmp.Or(p.Activity.check(p), p.checkRights()); err != nil {
		return err
	}
	if err := p.checkVoters(); err != nil {
		return err
	}
	if len(p.Operations) > 0 && p.Schedule.has(HandOver) {
		return fmt.Errorf("operations cannot be combined with %s, which would give a node its former replicas back", HandOver)
	}
	if p.Succession && len(p.Operations) > 0 {
		return errors.New("succession cannot be combined with operations, which depend on the order of the replicas")
	}
	if err := p.checkMirrors(); err != nil {
		return err
	}
	if p.Migration != nil {
		if err := p.Migration.check(p); err != nil {
			return fmt.Errorf("migration: %w", err)
		}
	}
	if p.Cluster.Quorum.Single && len(p.VoterChanges)+len(p.Operations) > 0 {
		return errors.New("cluster.quorum: single cannot be combined with voter changes or operations")
	}
	cluster := p.ClusterWithAppTopics()
	if err := p.Schedule.check(&cluster, p.Phases); err != nil {
		return err
	}
	return cmp.Or(p.checkOperatorFaults(), p.checkLasting(), p.checkCore(), p.checkDecay(), p.checkSnapshotDecay(), p.checkStore(), p.Restore.check(p), p.Tenant.check(p), p.checkConformance(), p.checkAge(), p.checkDisk(), p.Branch.check())
}

// checkEach validates each client in a list. name is the list's JSON name.
func checkEach[T any](c *Cluster, name string, list []T, check func(*T, *Cluster) error) error {
	for i := range list {
		if err := check(&list[i], c); err != nil {
			return fmt.Errorf("%s[%d]: %w", name, i, err)
		}
	}
	return nil
}

func (p Phases) check() error {
	for _, d := range []Duration{p.Calm, p.Faults, p.Heal, p.Read} {
		// Each is bounded before they are added: a sum of four must not overflow.
		if d < 0 || d.D() > runMax {
			return fmt.Errorf("phases: each phase must last between 0 and %s, got %s", runMax, d)
		}
	}
	if p.End() == 0 || p.End().D() > runMax {
		return fmt.Errorf("phases: the total must be greater than 0 and at most %s, got %s", runMax, p.End())
	}
	return nil
}
