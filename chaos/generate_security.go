package chaos

import "math/rand/v2"

// listenerSeeds is the fraction of seeds with a separate client listener.
const listenerSeeds = 0.4

// generateListeners gives the clients of some plans a listener other than the inter-broker one, as
// in a cluster on a private network. Every broker address in a response must then be that of the
// client listener.
func generateListeners(r *rand.Rand, p *Plan) {
	if r.Float64() < listenerSeeds {
		addClientListener(r, p)
	}
}

func addClientListener(_ *rand.Rand, p *Plan) { p.Cluster.ClientListener = true }

// authenticationSeeds is the fraction of seeds in which clients and nodes authenticate.
const authenticationSeeds = 0.2

func generateAuthentication(r *rand.Rand, p *Plan) {
	if r.Float64() < authenticationSeeds {
		addAuthentication(r, p)
	}
}

// addAuthentication prefers PLAIN, which is cheaper: SCRAM hashes the password at each login.
func addAuthentication(r *rand.Rand, p *Plan) {
	p.Cluster.Mechanism = weighted(r, []option[string]{{"PLAIN", 70}, {"SCRAM-SHA-256", 30}})
}

// aclSeeds is the fraction of seeds with ACL changes.
const aclSeeds = 0.3

func generateACLChanges(r *rand.Rand, p *Plan) {
	if r.Float64() < aclSeeds {
		addACLChanges(r, p)
	}
}

// addACLChanges changes the guest user's ACLs every few seconds. It also isolates one node from the
// other nodes, but not from clients, and removes an ACL just afterwards. The isolation lasts longer
// than the node may use stale ACLs, so the node must stop granting that access.
func addACLChanges(r *rand.Rand, p *Plan) {
	if r.IntN(3) == 0 {
		p.Cluster.Config[InitialVersion] = "4.2" // ACLs are unavailable until the upgrade is finalized
	}
	topic := p.Cluster.Topics[0].Name
	choices := []ACL{
		{Operation: "read", Topic: topic}, {Operation: "all", Topic: "*"}, {Operation: "describe", Topic: topic[:1], Prefixed: true},
		{Deny: true, Operation: "read", Topic: topic}, {Deny: true, Operation: "all", Topic: topic[:1], Prefixed: true},
	}
	if groups := Stream(p.Seed, "groups"); groups.IntN(2) == 0 {
		for i := 1; i < len(choices); i++ {
			choices[i].Group = GuestGroups[groups.IntN(len(GuestGroups))]
		}
	}
	present := make([]bool, len(choices))
	change := func(at Duration, i int) {
		p.Rights = append(p.Rights, RightsChange{At: at, Remove: present[i], ACL: choices[i]})
		present[i] = !present[i]
	}
	at, end := p.Phases.Calm, p.Phases.FaultsEnd()
	change(at, 0)
	cutOff := Duration(p.Cluster.RightsBound()) + millis(between(r, 3000, 6000))
	if from := at + millis(between(r, 2000, 6000)); p.Cluster.Nodes > 1 && from+cutOff < end {
		p.Schedule = append(p.Schedule, Fault{At: from, For: cutOff, Kind: Isolate, Target: Node(between(r, 1, p.Cluster.Nodes))})
		p.Schedule.sort()
		change(from+millis(between(r, 200, 1500)), 0)
		at = from + cutOff
	}
	for at += millis(between(r, 500, 5000)); at < end && len(p.Rights) < rightsMax; at += millis(between(r, 500, 5000)) {
		change(at, r.IntN(len(choices)))
	}
}

// tenantSeeds is the fraction of the plans with ACL changes that get a second tenant.
const tenantSeeds = 0.75

// leakSeeds is the fraction of those tenants that leak state.
const leakSeeds = 0.4

// generateTenant adds a Tenant, and the clients whose offsets and transactions it must not affect.
func generateTenant(p *Plan) {
	r := Stream(p.Seed, "tenant")
	if len(p.Rights) == 0 || r.Float64() >= tenantSeeds {
		return
	}
	candidate := p.clone()
	if len(p.Side.Keepers) == 0 {
		addKeeper(r, &candidate)
	}
	if len(p.Side.Transactors) == 0 {
		addTransactors(r, &candidate)
	}
	if len(p.Shares) == 0 {
		candidate.configureShareTopic(r)
	}
	// The first transactor keeps one transactional ID for the entire run. With a single partition,
	// that ID shares its log with the tenant's very long IDs.
	first, config := &candidate.Side.Transactors[0], candidate.Cluster.Config
	first.Renames, first.Away = 0, min(first.Away, millis(2000))
	config["transaction.state.log.num.partitions"] = "1"
	delete(config, "transaction.state.log.segment.bytes")
	delete(config, "transactional.id.expiration.ms")
	candidate.Tenant = &Tenant{Pause: millis(between(r, 10, 60)), OtherGroup: candidate.Side.Keepers[0].Group, OtherTransactionalID: "transactor-1"}
	if candidate.Tenant.Leaks = r.Float64() < leakSeeds; candidate.Tenant.Leaks {
		config[stateBytesKey] = "8388608" // several times what the other clients need
		delete(config, "max.incremental.fetch.session.cache.slots")
	}
	p.adopt(candidate)
}
