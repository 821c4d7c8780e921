package streams

import (
	"cmp"
	"maps"
	"slices"
)

// Roles holds a member's tasks by role. The member runs its active tasks, and keeps a copy of the
// state of its standby and warm-up tasks.
type Roles struct{ Active, Standby, Warmup Tasks }

// NoRoles returns an empty Roles.
func NoRoles() Roles { return Roles{Tasks{}, Tasks{}, Tasks{}} }

// Each visits the tasks of each of the three roles.
func (r Roles) Each(visit func(Tasks)) {
	visit(r.Active)
	visit(r.Standby)
	visit(r.Warmup)
}

// Has reports whether r has a task in any role.
func (r Roles) Has(subtopology string, task int32) bool {
	return r.Active.Has(subtopology, task) || r.Standby.Has(subtopology, task) || r.Warmup.Has(subtopology, task)
}

// Empty reports whether r has no tasks.
func (r Roles) Empty() bool { return len(r.Active)+len(r.Standby)+len(r.Warmup) == 0 }

// Equal reports whether both have the same tasks in each role.
func (r Roles) Equal(other Roles) bool {
	return r.Active.Equal(other.Active) && r.Standby.Equal(other.Standby) && r.Warmup.Equal(other.Warmup)
}

// Overlaps reports whether any task has the same role in both.
func (r Roles) Overlaps(other Roles) bool {
	return r.Active.Overlaps(other.Active) || r.Standby.Overlaps(other.Standby) || r.Warmup.Overlaps(other.Warmup)
}

// With returns the union of r and other.
func (r Roles) With(other Roles) Roles {
	return Roles{r.Active.With(other.Active), r.Standby.With(other.Standby), r.Warmup.With(other.Warmup)}
}

// Split divides r into the tasks that have the same role in other and those that do not.
func (r Roles) Split(other Roles) (common, rest Roles) {
	common.Active, rest.Active = r.Active.Split(other.Active)
	common.Standby, rest.Standby = r.Standby.Split(other.Standby)
	common.Warmup, rest.Warmup = r.Warmup.Split(other.Warmup)
	return common, rest
}

// Member is the assignor's view of a group member.
type Member struct {
	ID string
	// Process identifies the member's process. A process never gets two copies of a task.
	Process string
	// Had is the member's previous target assignment.
	Had Roles
}

type task struct {
	subtopology string
	index       int32
}

// candidate is a member with the tasks assigned to it so far.
type candidate struct {
	*Member
	assigned Roles
	load     int
}

// Assign returns the tasks of each member, in the order of members. Every task is active on one
// member. Each stateful task also gets the given number of standbys, if there are enough processes.
// Task counts differ by at most one between members. Within that limit, a task stays on its
// previous member if possible, and otherwise prefers a member that had a standby of it. A topology
// that is not ready has no tasks.
func Assign(members []Member, c *Configuration, standbys int) []Roles {
	candidates := make([]*candidate, len(members))
	for i := range members {
		candidates[i] = &candidate{Member: &members[i], assigned: NoRoles()}
	}
	byID := slices.SortedFunc(slices.Values(candidates), func(a, b *candidate) int { return cmp.Compare(a.ID, b.ID) })
	var tasks []task
	for _, id := range slices.Sorted(maps.Keys(c.Tasks)) {
		// Until the topology is ready, its counts are only what a client has declared.
		for index := int32(0); c.Ready && index < c.Tasks[id]; index++ {
			tasks = append(tasks, task{id, index})
		}
	}
	// Interleave the subtopologies so that each member keeps tasks of each, because their costs may
	// differ widely.
	slices.SortStableFunc(tasks, func(a, b task) int { return cmp.Compare(a.index, b.index) })
	if len(candidates) > 0 && c.Ready {
		assignActive(byID, tasks)
		tasks = slices.DeleteFunc(tasks, func(t task) bool { return !c.Stateful[t.subtopology] })
		for range min(standbys, len(members)) {
			assignStandbys(byID, tasks)
		}
	}
	all := make([]Roles, len(candidates))
	for i, p := range candidates {
		all[i] = p.assigned
	}
	return all
}

// quota limits the number of tasks per member. Each member may have perMember tasks, and extra is
// the number of members that may still get one more.
type quota struct{ perMember, extra int }

func newQuota(n int, members int) *quota { return &quota{n / members, n % members} }

func (r *quota) allows(p *candidate) bool {
	return p.load < r.perMember || p.load == r.perMember && r.extra > 0
}

func (r *quota) take(p *candidate) {
	if p.load == r.perMember {
		r.extra--
	}
	p.load++
}

// holders maps each task to the candidates that have it in the given role, in the order of
// candidates.
func holders(candidates []*candidate, role func(*candidate) Tasks) map[task][]*candidate {
	index := map[task][]*candidate{}
	for _, p := range candidates {
		for id, list := range role(p) {
			for _, i := range list {
				index[task{id, i}] = append(index[task{id, i}], p)
			}
		}
	}
	return index
}

func assignActive(candidates []*candidate, tasks []task) {
	free := newQuota(len(tasks), len(candidates))
	give := func(t task, p *candidate) {
		free.take(p)
		p.assigned.Active.Add(t.subtopology, t.index)
	}
	had := func(role func(*candidate) Tasks) func(t task) bool {
		before := holders(candidates, role)
		return func(t task) bool {
			at := slices.IndexFunc(before[t], free.allows)
			if at >= 0 {
				give(t, before[t][at])
			}
			return at >= 0
		}
	}
	unassigned := slices.DeleteFunc(slices.Clone(tasks), had(func(p *candidate) Tasks { return p.Had.Active }))
	unassigned = slices.DeleteFunc(unassigned, had(func(p *candidate) Tasks { return p.Had.Standby }))
	// The rest are assigned in turn, so only adjacent tasks are sure to go to different members.
	slices.SortStableFunc(unassigned, func(a, b task) int { return cmp.Compare(a.subtopology, b.subtopology) })
	for _, t := range unassigned {
		give(t, slices.MinFunc(candidates, func(a, b *candidate) int { return cmp.Compare(a.load, b.load) }))
	}
}

// assignStandbys gives each task one more standby, on a process that has no copy of it.
func assignStandbys(candidates []*candidate, tasks []task) {
	total := len(tasks)
	for _, p := range candidates {
		total += p.load
	}
	free := newQuota(total, len(candidates))
	for _, p := range candidates {
		if p.load > free.perMember {
			free.extra--
		}
	}
	active := holders(candidates, func(p *candidate) Tasks { return p.assigned.Active })
	standby := holders(candidates, func(p *candidate) Tasks { return p.assigned.Standby })
	before := holders(candidates, func(p *candidate) Tasks { return p.Had.Standby })
	for _, t := range tasks {
		copies := slices.Concat(active[t], standby[t])
		eligible := func(p *candidate) bool {
			return !slices.ContainsFunc(copies, func(other *candidate) bool { return other.Process == p.Process })
		}
		var best *candidate
		if at := slices.IndexFunc(before[t], func(p *candidate) bool { return eligible(p) && free.allows(p) }); at >= 0 {
			best = before[t][at]
		} else {
			for _, p := range candidates {
				if (best == nil || p.load < best.load) && eligible(p) {
					best = p
				}
			}
		}
		if best != nil {
			free.take(best)
			best.assigned.Standby.Add(t.subtopology, t.index)
		}
	}
}
