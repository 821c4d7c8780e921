package chaos

import (
	"errors"
	"fmt"
	"time"
)

// Age makes the brokers of a simulation behave as if they had run for months. Their long timers
// last seconds, their limits are small, and their counters start near a boundary. Package
// broker/base/aging lists all of these.
type Age struct {
	// Headroom is the distance from its boundary at which each counter starts.
	Headroom int `json:"headroom"`
	// OffsetsRetention, if set, replaces offsets.retention.minutes. Only an [Idler] may then use groups,
	// because the checks of other clients expect their offsets to stay.
	OffsetsRetention Duration `json:"offsets_retention,omitzero"`
}

const (
	headroomMax    = 10_000
	firstOffsetMax = 1 << 40
)

// OffsetsRetention returns the time after which unused offsets expire in an aged cluster, or 0.
func (c *Cluster) OffsetsRetention() time.Duration {
	if c.Age == nil {
		return 0
	}
	return c.Age.OffsetsRetention.D()
}

func (p *Plan) checkAge() error {
	switch a := p.Cluster.Age; {
	case len(p.Side.Idlers) > 1 || len(p.Side.Idlers) == 1 && p.Cluster.OffsetsRetention() <= 0:
		return errors.New("side.idlers may have one entry, which requires cluster.age.offsets_retention")
	case a == nil:
	case a.Headroom < 1 || a.Headroom > headroomMax:
		return fmt.Errorf("cluster.age: headroom must be between 1 and %d, got %d", headroomMax, a.Headroom)
	case a.OffsetsRetention < 0 || a.OffsetsRetention.D() > runMax:
		return fmt.Errorf("cluster.age: offsets_retention must be between 0 and %s, got %s", runMax, a.OffsetsRetention)
	case a.OffsetsRetention > 0 && (len(p.GroupNames())+len(p.Copiers) > 0 || p.App != nil):
		return errors.New("cluster.age: offsets_retention cannot be combined with groups, keepers, copiers or an app")
	case p.Tenant != nil:
		return errors.New("cluster.age cannot be combined with a tenant")
	}
	return nil
}

// An Idler alternately uses and abandons groups and a transactional ID, for about as long as they are
// retained, and polls which of them still exist. Package sim/check/answers verifies the responses.
type Idler struct {
	// Topics are those for which it commits offsets. Its members subscribe only to the first.
	Topics []string `json:"topics"`
	// Members is the number of members in its classic group, and in its consumer group. A third group
	// has none.
	Members int `json:"members"`
}

// IdlerSession is the session and rebalance timeout of an idler's members.
const IdlerSession = 2 * time.Second

func (i *Idler) check(c *Cluster) error {
	if i.Members < 0 || i.Members > clientsMax {
		return fmt.Errorf("members must be between 0 and %d, got %d", clientsMax, i.Members)
	}
	if session := c.duration("group.consumer.session.timeout.ms", 0); i.Members > 0 && session.D() != IdlerSession {
		return fmt.Errorf("members require group.consumer.session.timeout.ms=%d", IdlerSession.Milliseconds())
	}
	return c.checkTopics(i.Topics)
}
