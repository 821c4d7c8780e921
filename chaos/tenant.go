package chaos

import (
	"errors"
	"fmt"
	"strconv"
	"time"
)

// A Tenant is a second user of the cluster, who may use only the names with one prefix. Until the
// faults end, it sends requests of all APIs and versions with extreme values, and with the names of
// the other clients' resources. All guarantees of the other clients must still hold.
//
// It needs the listener and the authorizer of a plan with ACL changes (see RightsChange).
type Tenant struct {
	Pause Duration `json:"pause"` // between requests
	// OtherGroup and OtherTransactionalID belong to other clients of the plan.
	OtherGroup           string `json:"other_group"`
	OtherTransactionalID string `json:"other_transactional_id"`
	// Leaks makes it also create state of each kind that it never uses again. The cluster must set
	// client.state.max.bytes.
	Leaks bool `json:"leaks,omitempty"`
}

const stateBytesKey = "client.state.max.bytes"

// StateBytesMax returns the brokers' budget for the state of clients, or 0 if the plan sets none.
func (c *Cluster) StateBytesMax() int {
	bytes, _ := strconv.Atoi(c.Config[stateBytesKey])
	return bytes
}

// OwnTopic returns the tenant's topic, whose name is also the tenant's prefix. It starts with the
// other transactional ID, so that a broker that truncates a name confuses the two.
func (t *Tenant) OwnTopic(c *Cluster) Topic {
	return c.similarTopic(t.OtherTransactionalID+"-tenant", 1)
}

func (t *Tenant) check(p *Plan) error {
	switch {
	case t == nil:
		return nil
	case len(p.Rights) == 0 || len(p.Cluster.Topics) == 0:
		return errors.New("tenant needs a topic and at least one ACL change in rights")
	case t.Leaks && p.Cluster.StateBytesMax() <= 0:
		return errors.New("tenant.leaks needs a positive " + stateBytesKey)
	case t.Pause <= 0 || t.Pause.D() > time.Minute:
		return fmt.Errorf("tenant.pause must be greater than 0 and at most 1m, got %s", t.Pause)
	}
	return p.Cluster.checkTopic(t.OwnTopic(&p.Cluster))
}
