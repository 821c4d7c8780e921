package group

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/coord"
	"odradek/broker/metadata"
)

// requestError is an error code with the message for the response.
type requestError struct {
	code *kerr.Error
	text string
}

func requestErrorf(code *kerr.Error, format string, args ...any) *requestError {
	return &requestError{code, fmt.Sprintf(format, args...)}
}

func unknownMember(id, group string) *requestError {
	return requestErrorf(kerr.UnknownMemberID, "Member %s is not a member of group %s.", id, group)
}

func unreleasedInstance(id, instance, owner string) *requestError {
	return requestErrorf(kerr.UnreleasedInstanceID, "Static member %s with instance id %s cannot join the group because the instance id is owned by %s member.",
		id, instance, owner)
}

// checkInstance checks that the member with an ID is the owner of an instance ID. owner may be nil.
func checkInstance(owner *baseMember, id, instance string) *requestError {
	switch {
	case owner == nil:
		return requestErrorf(kerr.UnknownMemberID, "Instance id %s is unknown.", instance)
	case owner.id != id:
		return requestErrorf(kerr.FencedInstanceID, "Static member %s with instance id %s was fenced by member %s.", id, instance, owner.id)
	}
	return nil
}

func (t *groupType) wrongType(group string) *requestError {
	return &requestError{kerr.GroupIDNotFound, "Group " + group + " is not a " + t.name + " group."}
}

func (t *groupType) full(sizeMax int) *requestError {
	return requestErrorf(kerr.GroupMaxSizeReached, "The %s group has reached its maximum capacity of %d members.", t.name, sizeMax)
}

// findGroup returns the group with an ID, which must have type t.
func (m *Machine) findGroup(t *groupType, id string) (*group, *requestError) {
	g := m.groups[id]
	switch {
	case g == nil:
		return nil, &requestError{kerr.GroupIDNotFound, "Group " + id + " not found."}
	case !g.is(t):
		return nil, t.wrongType(id)
	}
	return g, nil
}

// checkEpoch fences a member that sends the wrong epoch. The member's previous epoch is also
// accepted, because the response with the new epoch may have been lost. In that case, stillAssigned
// must report that everything that the member claims to own is still assigned to it.
func (t *groupType) checkEpoch(m *baseMember, epoch int32, stillAssigned func() bool) *requestError {
	if epoch == m.epoch || epoch < m.epoch && epoch == m.previous && stillAssigned() {
		return nil
	}
	relation := "smaller"
	if epoch > m.epoch {
		relation = "greater"
	}
	return requestErrorf(kerr.FencedMemberEpoch, "The %s group member has a %s member epoch (%d) than the one known by the group coordinator (%d). The member must abandon all its partitions and rejoin.",
		t.name, relation, epoch, m.epoch)
}

// updateBase applies the fields of a heartbeat. Omitted fields (nil and -1) keep their values.
func (m *baseMember) updateBase(client Client, rack *string, rebalanceTimeoutMs int32) {
	m.client = client
	if rack != nil {
		m.rack = rack
	}
	if rebalanceTimeoutMs != -1 {
		m.rebalanceTimeout = duration(rebalanceTimeoutMs)
	}
}

// sameBase reports whether two members are equal in the fields that updateBase sets.
func (m *baseMember) sameBase(other *baseMember) bool {
	return m.client == other.client && sameValue(m.rack, other.rack) && m.rebalanceTimeout == other.rebalanceTimeout
}

// sameValue reports whether a and b point to equal values or are both nil.
func sameValue[T comparable](a, b *T) bool { return a == b || a != nil && b != nil && *a == *b }

// baseBeat is the state of one heartbeat while it is processed, in any type of group.
type baseBeat struct {
	m   *Machine
	g   *group
	now time.Time
	img *metadata.Image
	// stored holds the group's epochs before the heartbeat.
	stored  *groupEpochs
	records []coord.Record
	// These fields describe the group as it will be once the records are applied.
	size                   int
	epoch, assignmentEpoch int32
}

// startFrom initializes the beat's view of the group.
func (b *baseBeat) startFrom(stored *groupEpochs, size int) {
	b.stored, b.size, b.epoch, b.assignmentEpoch = stored, size, stored.epoch, stored.assignmentEpoch
}

func (b *baseBeat) write(records ...coord.Record) { b.records = append(b.records, records...) }

// tooSoon reports whether the target assignment was computed less than interval ago. Waiting for
// that interval avoids one reassignment per member in a burst of joins (KIP-1263). A time in the
// future was written by a clock that was ahead, and is ignored.
func (b *baseBeat) tooSoon(interval time.Duration) bool {
	passed := b.now.Sub(time.UnixMilli(b.stored.assignedMs))
	return b.stored.assignmentEpoch > 0 && passed >= 0 && passed < interval
}

// finishTarget records that the target assignment has been computed for the group epoch.
func (b *baseBeat) finishTarget(t *groupType) {
	b.assignmentEpoch = b.epoch
	b.write(t.targetEpochRecord(b.g.id, b.epoch, b.now.UnixMilli()))
}
