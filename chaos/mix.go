package chaos

import (
	"slices"
	"time"
)

// A PlanKind is one of the ways in which DrawFor generates a plan.
type PlanKind struct {
	Name        string
	Description string // a phrase that states what such a plan tests

	// The kind applies to the seeds from the seed `from` on whose remainder, when divided by every, is
	// one of remainders. Its variants rotate, so that a short campaign covers all of them.
	every      uint64
	remainders []uint64
	from       uint64
	// A kind without remainders instead replaces a fraction of the replaceable plans: those whose random
	// number between 0 and 1 is within band.
	band        [2]float64
	replaceable bool
	// long requires a duration of at least RunDefault, and shortTimeouts a seed that does not keep the
	// default timeouts.
	long, shortTimeouts bool

	// generate returns the plan. turn counts the earlier seeds with one of the kind's remainders.
	generate func(seed, turn uint64, total time.Duration) Plan
}

const (
	// One in focusEvery seeds has a focus, unless a long-lived plan replaces it.
	focusEvery = 3
	// agedFrom is the first seed that can have an aged cluster or a restore. The manual and the tests
	// name some earlier ones.
	agedFrom = 60
)

// PlanKinds returns the mix of plans. The first row that applies to a seed decides its kind. Some
// kinds leave the first seeds to mixed plans, because short campaigns have few of those.
func PlanKinds() []PlanKind {
	return []PlanKind{
		{
			Name: "focus", Description: "the clients, buggify points and faults that one subsystem needs",
			every: focusEvery, remainders: []uint64{0}, replaceable: true, generate: withExtremes(generateFocused),
		},
		{
			Name: "recovery", Description: "an operator's mistake or a disaster, and the recovery from it",
			every: 10, remainders: []uint64{0}, generate: withExtremes(generateRecovery),
		},
		{
			Name: "migration", Description: "clients switch to a second cluster and back",
			every: 16, remainders: []uint64{15}, long: true, generate: withoutVariants(DrawMigration),
		},
		{
			Name: "lasting", Description: "one fault that lasts, during which service must resume",
			every: 27, remainders: []uint64{17}, from: 28, long: true, generate: generateLasting,
		},
		{
			Name: "stopped", Description: "the files of stopped nodes are copied or damaged",
			every: 27, remainders: []uint64{8}, generate: withoutVariants(generateStopped),
		},
		{
			Name: "maintenance", Description: "faults while one node is down for maintenance",
			every: 27, remainders: []uint64{23}, from: 28, generate: generateMaintenance,
		},
		{
			Name: "planned", Description: "a rolling restart and node operations, without other faults",
			every: 54, remainders: []uint64{41}, generate: withoutVariants(generatePlanned),
		},
		{
			Name: "replication", Description: "many elections, a lasting one-way partition, or slow replicas",
			every: 9, remainders: []uint64{4}, generate: withExtremes(generateReplicationFocus),
		},
		{
			Name: "corpus", Description: "a variation of a stored plan that sets up a rare situation",
			every: 18, remainders: []uint64{7, 11, 16}, from: 30, generate: withExtremes(generateFromCorpus),
		},
		{
			Name: "mixed", Description: "a random subset of the kinds of fault and client",
			every: 1, remainders: []uint64{0}, replaceable: true, generate: withoutVariants(generateMixed),
		},
		{
			Name: "expiry", Description: "an aged cluster whose offsets and producer state expire",
			band: [2]float64{0, 0.14}, from: agedFrom, generate: withoutVariants(generateExpiry),
		},
		{
			Name: "churn", Description: "an aged cluster whose static members and topics are replaced",
			band: [2]float64{0.14, 0.23}, from: agedFrom, generate: withoutVariants(generateChurn),
		},
		{
			Name: "restore", Description: "all nodes are lost, and restored from the object store",
			band: [2]float64{0.23, 0.31}, from: agedFrom, generate: withoutVariants(generateRestore),
		},
		{
			Name: "activity", Description: "random operations of clients and operators on a few shared names",
			band: [2]float64{0.31, 0.46}, from: agedFrom, long: true, generate: withoutVariants(generateActivity),
		},
		{
			Name: "slow-topic", Description: "one topic's slow files must not hold up other writes",
			band: [2]float64{0.76, 0.82}, from: agedFrom, long: true, shortTimeouts: true, generate: withoutVariants(generateSlowTopic),
		},
		{
			Name: "bounded-reads", Description: "starts and elections must not read entire segments",
			band: [2]float64{0.82, 0.88}, from: agedFrom, long: true, shortTimeouts: true, generate: withoutVariants(generateBoundedReads),
		},
		{
			Name: "checkpoints", Description: "power losses within checkpoints and truncations",
			band: [2]float64{0.88, 1}, from: agedFrom, shortTimeouts: true, generate: withoutVariants(generateCheckpoints),
		},
	}
}

// PlanKindOf returns the kind of the plan that DrawFor generates.
func PlanKindOf(seed uint64, total time.Duration) PlanKind {
	kind, _ := selectKind(PlanKinds(), seed, total)
	return kind
}

// selectKind returns the kind of a seed's plan, and the seed's turn.
func selectKind(kinds []PlanKind, seed uint64, total time.Duration) (kind PlanKind, turn uint64) {
	kinds = slices.DeleteFunc(kinds, func(k PlanKind) bool {
		return seed < k.from || k.long && total < RunDefault || k.shortTimeouts && hasDefaults(seed)
	})
	kind = kinds[slices.IndexFunc(kinds, func(k PlanKind) bool { return k.every > 0 && slices.Contains(k.remainders, seed%k.every) })]
	u := Stream(seed, "long-lived").Float64()
	if i := slices.IndexFunc(kinds, func(k PlanKind) bool { return k.band[0] <= u && u < k.band[1] }); i >= 0 && kind.replaceable {
		return kinds[i], 0
	}
	return kind, seed/kind.every*uint64(len(kind.remainders)) + uint64(slices.Index(kind.remainders, seed%kind.every))
}

// generateBySeed generates a seed's plan, without the additions of DrawFor.
func generateBySeed(kinds []PlanKind, seed uint64, total time.Duration) Plan {
	kind, turn := selectKind(kinds, seed, total)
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
