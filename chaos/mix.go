package chaos

import (
	"slices"
	"time"
)

// A PlanKind is one of the ways in which DrawFor generates a plan.
type PlanKind struct {
	Name        string
	Description string // a phrase that states what such a plan tests

	// seeds is the number of seeds that have this kind among any MixSeeds consecutive ones.
	seeds uint64
	// long requires a duration of at least RunDefault. A shorter run gets a mixed plan instead.
	long bool
	// generate returns the plan. turn counts the earlier seeds of the kind. Variants rotate with it, so
	// that a short campaign covers all of them.
	generate func(seed, turn uint64, total time.Duration) Plan
}

// MixSeeds is the number of seeds after which the kinds repeat.
const MixSeeds = 100

// PlanKinds returns the mix of plans. Odd seeds have the first kind. The others take turns on the even
// seeds.
func PlanKinds() []PlanKind {
	return []PlanKind{
		{"activity", "random operations on a few shared topics and groups, during faults of any kind", MixSeeds / 2, true, withExtremes(generateActivity)},
		{"mixed", "a random subset of the kinds of fault and client", 6, false, withoutVariants(generateMixed)},
		{"focus", "the clients, buggify points and faults that one subsystem needs", 9, false, withExtremes(generateFocused)},
		{"corpus", "a variation of a stored plan that sets up a rare situation", 9, false, withExtremes(generateFromCorpus)},
		{"recovery", "an operator's mistake or a disaster, and the recovery from it", 6, false, withExtremes(generateRecovery)},
		{"replication", "many elections, a lasting one-way partition, or slow replicas", 3, false, withExtremes(generateReplicationFocus)},
		{"migration", "clients switch to a second cluster and back", 3, true, withoutVariants(DrawMigration)},
		{"lasting", "one fault that lasts, during which service must resume", 5, true, generateLasting},
		{"expiry", "an aged cluster whose offsets and producer state expire", 2, false, withoutVariants(generateExpiry)},
		{"stopped", "the files of stopped nodes are copied or damaged", 1, false, withoutVariants(generateStopped)},
		{"planned", "a rolling restart and node operations, without other faults", 1, false, withoutVariants(generatePlanned)},
		{"restore", "all nodes are lost, and restored from the object store", 1, false, withoutVariants(generateRestore)},
		{"slow-topic", "one topic's slow files must not hold up other writes", 1, true, withoutVariants(generateSlowTopic)},
		{"bounded-reads", "starts and elections must not read entire segments", 1, true, withoutVariants(generateBoundedReads)},
		{"checkpoints", "power losses within checkpoints and truncations", 1, false, withoutVariants(generateCheckpoints)},
		{"busy-disk", "a node's own syncs must not hold up its writes", 1, true, withoutVariants(generateBusyDisk)},
	}
}

// PlanKindOf returns the kind of the plan that DrawFor generates.
func PlanKindOf(seed uint64, total time.Duration) PlanKind {
	kind, _ := selectKind(seed, total)
	return kind
}

// selectKind returns the kind of a seed's plan, and the seed's turn.
func selectKind(seed uint64, total time.Duration) (kind PlanKind, turn uint64) {
	kinds := PlanKinds()
	kind, turn = kinds[0], seed/2
	if seed%2 == 0 {
		// Seed 2 starts the first round. Each round has one seed of every kind that has any left.
		cycle, place := (seed-2)/MixSeeds, (seed-2)%MixSeeds/2
		round, left := uint64(0), slices.Clone(kinds[1:])
		for place >= uint64(len(left)) {
			place, round = place-uint64(len(left)), round+1
			left = slices.DeleteFunc(left, func(k PlanKind) bool { return k.seeds == round })
		}
		kind, turn = left[place], cycle*left[place].seeds+round
	}
	if kind.long && total < RunDefault {
		kind = kinds[1]
	}
	return kind, turn
}

// generateBySeed generates a seed's plan, without the additions of DrawFor.
func generateBySeed(seed uint64, total time.Duration) Plan {
	kind, turn := selectKind(seed, total)
	return kind.generate(seed, turn, total)
}

// variant returns the element whose turn it is.
func variant[T any](all []T, turn uint64) *T { return &all[turn%uint64(len(all))] }

func withoutVariants(generate func(uint64, time.Duration) Plan) func(seed, turn uint64, total time.Duration) Plan {
	return func(seed, _ uint64, total time.Duration) Plan { return generate(seed, total) }
}

// withExtremes adds extreme settings and clients to some of a generator's plans.
func withExtremes(generate func(seed, turn uint64, total time.Duration) Plan) func(seed, turn uint64, total time.Duration) Plan {
	return func(seed, turn uint64, total time.Duration) Plan {
		p := generate(seed, turn, total)
		generateTenant(&p)
		generateExtremes(&p)
		generateStaticThreads(&p)
		return p
	}
}
