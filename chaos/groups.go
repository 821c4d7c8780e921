package chaos

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// A Group is a consumer group whose members leave and rejoin.
type Group struct {
	Name    string   `json:"name"`
	Topics  []string `json:"topics"`
	Members int      `json:"members"`
	// Protocol is "consumer" (KIP-848), "streams" (KIP-1071), or empty for a classic group.
	Protocol string `json:"protocol,omitempty"`
	// Balancer is "range" or "cooperative-sticky" for a classic group, "range" or "uniform" for a
	// consumer group, and "sticky" for a streams group.
	Balancer string   `json:"balancer"`
	Static   bool     `json:"static,omitempty"` // members keep their group.instance.id when they rejoin (KIP-345)
	Session  Duration `json:"session"`          // session.timeout.ms
	// Rebalance is the rebalance timeout; 0 uses the session timeout.
	Rebalance Duration `json:"rebalance,omitzero"`
	Stay      Duration `json:"stay,omitzero"`    // mean time until a member leaves; 0 for never
	Away      Duration `json:"away,omitzero"`    // mean time until it rejoins
	Vanish    float64  `json:"vanish,omitempty"` // fraction of departures without notifying the coordinator
	Pause     Duration `json:"pause,omitzero"`   // between a poll and its commit
	// Zombie is the fraction of commits before which the member is disconnected for longer than its
	// session.
	Zombie float64 `json:"zombie,omitempty"`
	// Hang is the fraction of polls after which a member stalls for longer than the rebalance
	// timeout, while its heartbeats continue.
	Hang float64 `json:"hang,omitempty"`
	// Quit makes all members but the first leave permanently. They retry their leave request until
	// it succeeds.
	Quit    bool    `json:"quit,omitempty"`
	Profile Profile `json:"profile,omitempty"`
}

// Member returns the group's settings for the member with the given number.
func (g Group) Member(number int) Group {
	switch {
	case g.Quit && number == 1:
		g.Stay = 0
	case g.Quit:
		g.Away = Duration(runMax)
	}
	return g
}

func (g *Group) balancers() []string {
	switch g.Protocol {
	case ConsumerProtocol:
		return []string{"range", "uniform"}
	case StreamsProtocol:
		return []string{"sticky"}
	}
	return []string{"range", "cooperative-sticky"}
}

func (g *Group) check(c *Cluster) error {
	if err := g.Profile.check(g.Protocol); err != nil {
		return err
	}
	switch {
	case g.Name == "" || len(g.Name) > 100:
		return fmt.Errorf("name must be between 1 and 100 characters long, got %q", g.Name)
	case g.Members < 1:
		return fmt.Errorf("members must be at least 1, got %d", g.Members)
	case g.Protocol != "" && g.Protocol != ConsumerProtocol && g.Protocol != StreamsProtocol:
		return fmt.Errorf("protocol must be consumer, streams, or empty for a classic group, got %q", g.Protocol)
	case !slices.Contains(g.balancers(), g.Balancer):
		return fmt.Errorf("balancer must be one of %s, got %q", strings.Join(g.balancers(), ", "), g.Balancer)
	case g.Session <= 0 || g.Session.D() > time.Hour || g.Rebalance < 0 || g.Rebalance.D() > time.Hour:
		return fmt.Errorf("session must be greater than 0, rebalance must not be negative, and both must be at most 1h, got %s and %s", g.Session, g.Rebalance)
	case g.Quit && (g.Protocol != "" || g.Static || g.Away != 0 || g.Vanish != 0):
		return fmt.Errorf("quit requires a classic group without static, away and vanish")
	case g.Stay < 0 || g.Away < 0 || g.Pause < 0 || g.Pause.D() > time.Minute:
		return fmt.Errorf("stay, away and pause must not be negative, and pause must be at most 1m, got %s, %s and %s", g.Stay, g.Away, g.Pause)
	case !(g.Vanish >= 0 && g.Vanish <= 1) || !(g.Zombie >= 0 && g.Zombie <= 1) || !(g.Hang >= 0 && g.Hang <= 1):
		return fmt.Errorf("vanish, zombie and hang must be between 0 and 1, got %v, %v and %v", g.Vanish, g.Zombie, g.Hang)
	}
	return c.checkTopics(g.Topics)
}

// The group protocols in which the coordinator assigns partitions: the consumer protocol of
// KIP-848, and the streams protocol of KIP-1071, whose members are application threads with one
// task per partition.
const (
	ConsumerProtocol = "consumer"
	StreamsProtocol  = "streams"
)

// GroupNames returns the names of the consumer groups, including those that only store offsets.
func (p *Plan) GroupNames() (names []string) {
	for _, g := range p.Groups {
		names = append(names, g.Name)
	}
	for _, k := range p.Side.Keepers {
		names = append(names, k.Group)
	}
	return names
}

// ShareNames lists the share groups.
func (p *Plan) ShareNames() (names []string) {
	for _, g := range p.Shares {
		names = append(names, g.Name)
	}
	return names
}

// members counts the members of all groups.
func (p *Plan) members() (sum int) {
	for _, g := range p.Groups {
		sum += min(max(g.Members, 0), clientsMax+1)
	}
	for _, g := range p.Shares {
		sum += min(max(g.Members, 0), clientsMax+1)
	}
	return sum
}

// A ShareGroup is a share group (KIP-932) whose members leave and rejoin.
type ShareGroup struct {
	Name    string   `json:"name"`
	Topics  []string `json:"topics"`
	Members int      `json:"members"`
	Stay    Duration `json:"stay,omitzero"`     // mean time until a member leaves; 0 for never
	Away    Duration `json:"away,omitzero"`     // mean time until it rejoins
	Vanish  float64  `json:"vanish,omitempty"`  // fraction of departures without notifying the coordinator
	Pause   Duration `json:"pause,omitzero"`    // mean time between acquiring and acknowledging records
	Release float64  `json:"release,omitempty"` // fraction of records that are released
	Reject  float64  `json:"reject,omitempty"`  // fraction of records that are rejected
	Forget  float64  `json:"forget,omitempty"`  // fraction of records whose lock is left to expire
	// Poison, if not 0, makes the records at multiples of this offset fail in every delivery. The member
	// then releases all records that it acquired from the partition with them.
	Poison int64 `json:"poison,omitempty"`
	// Committed groups receive no records of open or aborted transactions
	// (share.isolation.level=read_committed).
	Committed bool `json:"committed,omitempty"`
	// DeadLetters, if set, is the group's dead-letter topic (KIP-1191), which its members create.
	DeadLetters *Topic `json:"dead_letters,omitempty"`
}

// DeadLetterGroups returns the share groups that have a dead-letter topic.
func (p *Plan) DeadLetterGroups() (groups []ShareGroup) {
	for _, g := range p.Shares {
		if g.DeadLetters != nil {
			groups = append(groups, g)
		}
	}
	return groups
}

func (g *ShareGroup) check(c *Cluster) error {
	isShare := func(v float64) bool { return v >= 0 && v <= 1 }
	switch {
	case g.Name == "" || len(g.Name) > 100:
		return fmt.Errorf("name must be between 1 and 100 characters long, got %q", g.Name)
	case g.Members < 1:
		return fmt.Errorf("members must be at least 1, got %d", g.Members)
	case g.Stay < 0 || g.Away < 0 || g.Pause < 0 || g.Pause.D() > time.Minute:
		return fmt.Errorf("stay, away and pause must not be negative, and pause must be at most 1m, got %s, %s and %s", g.Stay, g.Away, g.Pause)
	case g.DeadLetters != nil && (g.DeadLetters.Partitions != 1 || g.DeadLetters.ReplicationFactor < 1 || g.DeadLetters.ReplicationFactor > c.Nodes):
		return fmt.Errorf("dead_letters must have 1 partition with 1 to %d replicas, got %d with %d", c.Nodes, g.DeadLetters.Partitions, g.DeadLetters.ReplicationFactor)
	case g.DeadLetters != nil && c.Config[InitialVersion] != "":
		return fmt.Errorf("dead_letters cannot be combined with %s, because they need a finalized upgrade", InitialVersion)
	case g.Poison < 0:
		return fmt.Errorf("poison must not be negative, got %d", g.Poison)
	case !isShare(g.Vanish) || !isShare(g.Release) || !isShare(g.Reject) || !isShare(g.Forget) || !isShare(g.Release+g.Reject+g.Forget):
		return fmt.Errorf("vanish, release, reject, forget and the sum of the last three must be between 0 and 1, got %v, %v, %v and %v",
			g.Vanish, g.Release, g.Reject, g.Forget)
	}
	return c.checkTopics(g.Topics)
}

// shareTopic stores the state of share groups. It uses the brokers' default settings.
const shareTopic = "__share_group_state"
