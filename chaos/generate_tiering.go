package chaos

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"
)

// tieredSeeds is the fraction of seeds that have tiered topics, if their plans allow it.
const tieredSeeds = 0.38

const recopyIntervalKey = "remote.log.compacted.copy.interval.ms"

// DrawTiered is like DrawFor, but the plan always has tiered topics. If the seed's own plan cannot
// have any, an unfocused one replaces it.
func DrawTiered(seed uint64, total time.Duration) Plan {
	p := generateBySeed(seed, total)
	if !p.mayTier() || p.BoundsDisk() || p.ResumeWithin > 0 {
		p = DrawUnfocused(seed, total)
	}
	addTiering(&p)
	generateCore(&p)
	return p
}

func generateTiering(p *Plan) {
	if Stream(p.Seed, "tiered").Float64() < tieredSeeds && p.mayTier() {
		addTiering(p)
	}
}

// mayTier reports whether a plan's guarantees also hold with tiered topics. They do not if the
// quorum may lose metadata, because older metadata refers to objects that have been deleted. A
// plan with a restore is tiered already.
func (p *Plan) mayTier() bool {
	_, rollback := p.MetadataRollback()
	return !rollback && p.Migration == nil && p.Restore == nil
}

// tieringAdditions lists the optional clients and faults that are added to a tiered plan. Each is
// the precondition of a bug in another system. Without this list, a plan would rarely have several
// of them at once. An activity takes their place.
var tieringAdditions = []struct {
	name  string
	share float64
	kills bool // it stops processes, so it requires mayRestart
	add   func(*rand.Rand, *Plan)
}{
	{"transactions", 0.35, false, addTieredTransactions},
	{"retention", 0.4, false, addTieredRetention},
	{"compaction", 0.15, false, addSparseCompaction},
	{"cold-leaders", 0.2, false, addColdLeaders},
	{"moves", 0.15, false, addTieredMoves},
	{"elections", 0.4, false, addHandOvers},
	{"triggered", 0.4, false, addTierTriggers},
	{"unclean", 0.3, true, addUncleanElections},
	{"wipe", 0.5, true, addWipe},
	{"full", 0.1, true, addOutageUntilFull},
}

// addTiering gives a plan an object store, tiered topics, a reader of old records, and store faults.
func addTiering(p *Plan) {
	r := Stream(p.Seed, "tiering")
	p.Cluster.ObjectStore = true
	delete(p.Cluster.Config, InitialVersion) // older metadata versions do not support tiered storage
	p.Cluster.generateTierSettings(r)
	if p.Activity.restores() { // A tiered topic can be restored only while its objects are kept.
		delete(p.Cluster.Config, purgeDelayKey)
	}
	restarts := p.mayRestart()
	for _, each := range tieringAdditions {
		if r := Stream(p.Seed, "tiering/"+each.name); r.Float64() < each.share && (restarts || !each.kills) && p.Activity == nil {
			candidate := p.clone()
			each.add(r, &candidate)
			candidate.Schedule.sort()
			p.adoptWithUnclean(candidate)
		}
	}
	var tiered []string
	for i := range p.Cluster.Topics {
		if t := &p.Cluster.Topics[i]; i == 0 || r.IntN(6) > 0 || t.Name == sparseTopic {
			if p.tier(r, t); t.Name != sparseTopic {
				p.generateTierChanges(r, t)
			}
			tiered = append(tiered, t.Name)
		}
	}
	if p.Activity != nil {
		p.Activity.Topics[0].Config[tieredKey], p.Activity.Topics[1].Config[tieredKey] = "true", pick(r, "true", "false")
	}
	for i := range p.Side.Renewers {
		p.tier(r, &p.Side.Renewers[i].Topic)
	}
	slices.SortStableFunc(p.Side.TopicChanges, func(a, b TopicChange) int { return int(a.At - b.At) })
	p.Consumers = append(p.Consumers, Consumer{
		Topics: tiered, MaxBytes: 1 << between(r, 13, 20), MaxWait: millis(between(r, 100, 300)), Pause: millis(100),
		Rewind: float64(between(r, 3, 8)) / 100, Rack: r.IntN(p.Cluster.Racks + 1),
	})
	p.generateTierBuggify(r)
	p.generateStoreFaults()
	p.generateStoreLosses()
	p.fitRecords()
}

// adoptWithUnclean is like adopt, but also accepts a candidate that adds uncleanTopic.
func (p *Plan) adoptWithUnclean(candidate Plan) {
	if candidate.Validate() != nil {
		return
	}
	allowed, promises := append(p.Promises().MayLoseAcksAll, uncleanTopic), candidate.Promises()
	if promises.Progress && !slices.ContainsFunc(promises.MayLoseAcksAll, func(t string) bool { return !slices.Contains(allowed, t) }) {
		*p = candidate
	}
}

// generateTierSettings chooses intervals that are short enough for a run, and sizes at which a read
// spans several chunks and the cache evicts them.
func (c *Cluster) generateTierSettings(r *rand.Rand) {
	set := func(key string, value int) { c.Config[key] = strconv.Itoa(value) }
	set("remote.log.storage.timeout.ms", between(r, 1500, 3000))
	set(tierIntervalKey, between(r, 300, 1500))
	set(copyLagKey, between(r, 1000, 4000))
	set(sweepIntervalKey, between(r, 1500, 4000))
	set(purgeDelayKey, between(r, 0, 2000))
	set(recopyIntervalKey, weighted(r, []option[int]{{0, 30}, {2000, 40}, {8000, 30}}))
	set("remote.backup.interval.ms", between(r, 4000, 15_000))
	set("remote.log.chunk.bytes", 1<<between(r, 9, 14))
	set(cacheKey, 1<<between(r, 14, 21))
	set("remote.log.manager.copier.thread.pool.size", weighted(r, []option[int]{{1, 30}, {10, 70}}))
	set(readersKey, weighted(r, []option[int]{{1, 15}, {2, 25}, {10, 60}}))
	if c.Config["log.retention.check.interval.ms"] == "" {
		set("log.retention.check.interval.ms", between(r, 300, 2000))
	}
}

// tier makes a topic tiered, usually with a short local retention.
func (p *Plan) tier(r *rand.Rand, t *Topic) {
	t.Config = withSetting(t.Config, tieredKey, "true")
	// Copiers and mirrors write batches that only fit the segment size with which they were added.
	if segment, err := strconv.Atoi(t.Config["internal.segment.bytes"]); len(p.Copiers)+len(p.Mirrors) == 0 && (err != nil || segment > 1<<14) {
		t.Config["internal.segment.bytes"] = strconv.Itoa(1 << between(r, 12, 14))
	}
	if t.Config["segment.ms"] == "" && r.IntN(2) == 0 {
		t.Config["segment.ms"] = strconv.Itoa(between(r, 1500, 6000))
	}
	// Without a local limit, only a rebuilt replica lacks tiered records.
	if t.Config[localAgeKey] != "" || r.IntN(5) == 0 || p.Cluster.compacts(*t) && r.IntN(3) == 0 || p.Schedule.has(WipeDisk) && r.IntN(2) == 0 {
		return
	}
	key, total, limit := localAgeKey, "retention.ms", int64(between(r, 1, 5000))
	if r.IntN(2) == 0 {
		key, total, limit = localBytesKey, "retention.bytes", 1<<between(r, 0, 14)
	}
	for _, version := range p.versions(*t) { // the local limit must never exceed the total one
		if most, err := strconv.ParseInt(version.Config[total], 10, 64); err == nil && most >= 0 {
			limit = min(limit, most)
		}
	}
	t.Config[key] = strconv.FormatInt(limit, 10)
}

func withSetting(config map[string]string, key, value string) map[string]string {
	if config == nil {
		config = map[string]string{}
	}
	config[key] = value
	return config
}

// generateTierChanges makes an operator enable tiering late, or disable it for a while, for some
// topics.
func (p *Plan) generateTierChanges(r *rand.Rand, t *Topic) {
	if slices.ContainsFunc(p.Mirrors, func(m Mirror) bool { return m.From == t.Name }) || len(p.Side.TopicChanges)+2 > topicChangesMax {
		return
	}
	at := p.Phases.Calm + p.Phases.Faults/100*Duration(between(r, 10, 70))
	change := func(at Duration, config map[string]string) {
		p.Side.TopicChanges = append(p.Side.TopicChanges, TopicChange{At: min(at, p.Phases.FaultsEnd()), Topic: t.Name, Config: config})
	}
	switch n := r.IntN(20); {
	case n < 2:
		delete(t.Config, tieredKey)
		change(at, map[string]string{tieredKey: "true"})
	case n == 2 && p.Trims(t.Name) && t.FirstOffset == 0: // the clients of other topics expect every record
		change(at, map[string]string{tieredKey: "false", deleteTierKey: "true"})
		change(at+millis(between(r, 1, 8000)), map[string]string{tieredKey: "true"})
	}
}

// generateTierBuggify enables the buggify points of tiered storage in half of the plans.
func (p *Plan) generateTierBuggify(r *rand.Rand) {
	if r.IntN(2) == 0 {
		return
	}
	if p.Cluster.Buggify == nil {
		p.Cluster.Buggify = &Buggify{Share: 0.25}
	}
	p.Cluster.Buggify.Points = append(p.Cluster.Buggify.Points, tierBuggifyPoints...)
}

func addTieredTransactions(r *rand.Rand, p *Plan) {
	if !p.Transacts() {
		addTransactors(r, p)
	}
}

// addTieredRetention limits the first topic to a part of what its producers write, by size or by
// time, and adds a deleter to some plans.
func addTieredRetention(r *rand.Rand, p *Plan) {
	t := &p.Cluster.Topics[0]
	if t.hasCleanup() || len(p.Copiers) > 0 {
		return
	}
	t.Config["cleanup.policy"] = "delete"
	if r.IntN(3) > 0 {
		t.Config["retention.bytes"] = strconv.Itoa(1 << between(r, 13, 15))
		if length := p.Phases.Faults / 3; r.IntN(2) == 0 { // retention must also work while uploads fail
			rejected := Params{Op: "put", Status: 503}
			p.Schedule = append(p.Schedule, Fault{At: p.Phases.FaultsEnd() - length, For: length, Kind: StoreError, Target: Everyone, Params: rejected})
		}
	} else {
		t.Config["retention.ms"] = strconv.Itoa(between(r, 8000, 25_000))
	}
	if r.IntN(3) == 0 {
		addDeleter(r, t, p)
	}
}

// sparseTopic stays tiered for the whole run, so that its tombstones must be kept.
const sparseTopic = "sparse"

// addSparseCompaction adds a compacted topic with so many keys that most tombstones are a key's last
// record. They expire while the values that they delete are only in the tier.
func addSparseCompaction(r *rand.Rand, p *Plan) {
	if len(p.Cluster.Quotas) > 0 { // the quotas are sized for the existing producers
		return
	}
	t := p.Cluster.similarTopic(sparseTopic, 1)
	maps.Copy(t.Config, map[string]string{
		"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0.01", "delete.retention.ms": "1000",
		"internal.segment.bytes": "2048", "segment.ms": "1000", localAgeKey: strconv.Itoa(between(r, 8000, 12_000)),
	})
	p.Cluster.Config["log.cleaner.backoff.ms"], p.Cluster.Config[recopyIntervalKey] = "300", "0"
	p.Cluster.Topics = append(p.Cluster.Topics, t)
	p.Producers = append(p.Producers, Producer{
		Topics: []string{t.Name}, Acks: "all", Idempotent: true, BatchBytes: 1 << 10, RecordsPerSecond: 6, ValueBytes: 50, Keys: 100, Tombstones: 0.4, MaxInFlight: 5,
	})
}

// addColdLeaders changes leaders while downloads fail, so that the new leaders have neither the
// manifest nor cached data.
func addColdLeaders(r *rand.Rand, p *Plan) {
	if len(p.Reassignments) > 0 {
		return
	}
	cold := family{serial: true, generate: func(gen *generator) []Fault {
		rejected := Params{Op: "get", Status: storeStatuses[gen.r.IntN(len(storeStatuses))]}
		return []Fault{
			{At: gen.at, For: millis(between(gen.r, 2000, 5000)), Kind: StoreError, Target: Everyone, Params: rejected},
			{At: gen.at + millis(100), Kind: HandOver, Target: gen.randomLeader()},
		}
	}}
	p.Schedule = append(p.Schedule, p.generator(r).events(cold, p.Phases.Calm, 6*time.Second, time.Second)...)
}

func addTieredMoves(r *rand.Rand, p *Plan) {
	if p.Cluster.Dirs == 0 && len(p.Operations) == 0 && !p.Schedule.has(Decay) && !p.Schedule.has(DecayActive) && !p.Schedule.destroysData() {
		p.Cluster.Dirs = 2
		addReplicaMoves(r, p)
	}
}

func addHandOvers(r *rand.Rand, p *Plan) {
	if len(p.Schedule) > 0 && len(p.Reassignments) == 0 {
		p.Schedule = append(p.Schedule, p.generator(r).events(family{kind: HandOver}, p.Phases.Calm, 5*time.Second, time.Second)...)
	}
}

// addTierTriggers adds faults that hit a leader just before or after it commits a manifest.
func addTierTriggers(r *rand.Rand, p *Plan) {
	if len(p.Schedule) == 0 || p.hasLongFullDisk() {
		return
	}
	kinds := nonFatalKinds
	if p.mayRestart() {
		kinds = append([]option[Kind]{{Crash, 40}}, kinds...)
	}
	if len(p.Reassignments) > 0 { // a hand-over would change their replicas
		kinds = slices.DeleteFunc(slices.Clone(kinds), func(o option[Kind]) bool { return o.value == HandOver })
	}
	gen := p.generator(r)
	gen.probes = []string{"manifest-saved", "manifest-committed"}
	fam := family{generate: func(gen *generator) []Fault { return gen.triggeredFaultOf(kinds) }}
	p.Schedule = append(p.Schedule, gen.events(fam, p.Phases.Calm, p.Phases.Faults.D()/5, time.Second)...)
}

// mayRestart reports whether faults that stop a process may be added to a plan. They would hide
// stuck state in a plan that restarts no node while other faults may follow.
func (p *Plan) mayRestart() bool {
	return slices.ContainsFunc(p.Schedule, func(f Fault) bool {
		return f.Kind.TakesProcess() && f.Kind != LateStart && f.End() < p.Phases.FaultsEnd()
	})
}

// addUncleanElections adds faults that elect a replica whose log lacks records that are already
// tiered.
func addUncleanElections(r *rand.Rand, p *Plan) {
	if p.Cluster.Nodes < voters || p.hasLongFullDisk() {
		return
	}
	if p.Cluster.topic(uncleanTopic) == nil {
		addUncleanTopic(r, p)
	}
	// Together with the crashes below, a power loss could lose records of the other topics.
	p.Schedule = slices.DeleteFunc(p.Schedule, func(f Fault) bool { return f.Kind.has(losesUnsyncedData) })
	behind := family{serial: true, generate: func(gen *generator) []Fault {
		leader := LeaderOf(uncleanTopic, 0)
		away := Fault{At: gen.at, For: millis(between(gen.r, 3000, 6000)), Kind: Stop, Target: leader}
		return []Fault{away, {At: away.End() - millis(between(gen.r, 1, 100)), For: millis(between(gen.r, 6000, 9000)), Kind: Crash, Target: leader}}
	}}
	p.Schedule = append(p.Schedule, p.generator(r).events(behind, p.Phases.Calm, 4*time.Second, time.Second)...)
}

// addWipe replaces a node's disk once the tier has records, and lets the node lead afterwards. For
// Quorum.Alone, see generateQuorum.
func addWipe(r *rand.Rand, p *Plan) {
	if len(p.Operations)+len(p.VoterChanges) > 0 || p.hasLongFullDisk() || p.Cluster.Quorum.Single || p.Schedule.has(MissingDir) ||
		p.Cluster.Quorum.Alone > 0 || slices.ContainsFunc(p.Schedule, func(f Fault) bool { return f.Kind.has(byOperator) }) {
		return
	}
	at := p.Phases.Calm + p.Phases.Faults/100*Duration(between(r, 25, 75))
	p.Schedule = append(p.Schedule, Fault{At: at, For: millis(between(r, 100, 2000)), Kind: WipeDisk, Target: Node(p.generator(r).lost)})
	p.Succession = true
}

// addOutageUntilFull makes the store unreachable for all nodes. Their disks then fill up, because
// they may not delete segments that have not been uploaded.
func addOutageUntilFull(r *rand.Rand, p *Plan) {
	if p.Schedule.has(FullDisk) || p.configures("log.dir.reserve.bytes") {
		return
	}
	at, length := p.Phases.Calm+p.Phases.Faults/100*Duration(between(r, 10, 30)), p.Phases.Faults/100*Duration(between(r, 25, 40))
	p.Schedule = append(p.Schedule,
		Fault{At: at, For: length, Kind: StoreOutage, Target: Everyone},
		Fault{At: at, For: length, Kind: FullDisk, Target: Everyone, Params: Params{Bytes: 1 << between(r, 13, 15)}})
}

const (
	// storeOn is the probability that a tiered plan has a kind of store fault.
	storeOn = 0.3
	// The mean length of a store fault is between storeLengthMin and lengthMax. Uploads are about a
	// second apart, so a shorter fault would seldom affect one.
	storeLengthMin = 2 * time.Second
)

// generateStoreFaults adds faults of the object store to most plans. They weaken no guarantee.
func (p *Plan) generateStoreFaults() {
	swarm := Stream(p.Seed, "store-faults")
	switch swarm.IntN(8) {
	case 0:
		return
	case 1: // every download outlasts the fetch wait of the consumer that addTiering adds
		delete(p.Cluster.Config, readersKey)
		delete(p.Cluster.Config, cacheKey)
		slow := Params{Op: "get", Delay: &Delay{Distribution: "constant", Mean: millis(between(swarm, 320, 400))}}
		p.adoptFaults([]Fault{{At: p.Phases.Calm, For: p.Phases.Faults, Kind: StoreSlow, Target: Everyone, Params: slow}})
		return
	}
	for _, row := range storeKinds() {
		on, interval, length := swarm.Float64() < storeOn, span(swarm, intervalMin, intervalMax/2), span(swarm, storeLengthMin, lengthMax)
		if !on || row.kind.DestroysObjects() {
			continue
		}
		gen := &generator{r: Stream(p.Seed, "faults/"+string(row.kind)), cluster: &p.Cluster, end: p.Phases.FaultsEnd()}
		p.adoptFaults(gen.events(family{kind: row.kind, serial: true}, p.Phases.Calm, interval, length))
	}
}

// storeLosses is the fraction of tiered plans that try to add faults that destroy objects.
const storeLosses = 0.4

// generateStoreLosses adds faults that destroy objects to some plans. It postpones the topics'
// local retention limits until just after the last such fault. Replicas then try to delete local
// records before a sweep has detected the loss.
func (p *Plan) generateStoreLosses() {
	r := Stream(p.Seed, "store-losses")
	if r.Float64() >= storeLosses {
		return
	}
	candidate := p.clone()
	last := p.Phases.Calm + p.Phases.Faults/100*Duration(between(r, 40, 80))
	affected := false
	for i := range candidate.Cluster.Topics {
		t := &candidate.Cluster.Topics[i]
		if !p.Tiers(t.Name) || t.Name == sparseTopic || t.Name == uncleanTopic {
			continue
		}
		for _, key := range []string{localAgeKey, localBytesKey} {
			if limit := t.Config[key]; limit != "" {
				delete(t.Config, key)
				change := TopicChange{At: last + millis(between(r, 50, 500)), Topic: t.Name, Config: map[string]string{key: limit}}
				candidate.Side.TopicChanges = append(candidate.Side.TopicChanges, change)
			}
		}
		affected = affected || candidate.MayDestroyObjects(t.Name, last)
	}
	slices.SortStableFunc(candidate.Side.TopicChanges, func(a, b TopicChange) int { return int(a.At - b.At) })
	for i := range between(r, 1, 3) {
		f := Fault{At: last - (last-p.Phases.Calm)/3*Duration(i), Target: Everyone}
		if f.Kind = weighted(r, []option[Kind]{{StoreLose, 35}, {StoreDamage, 40}, {StoreReplace, 25}}); f.Kind != StoreReplace {
			f.Params.Share = float64(between(r, 1, 5)) / 10
		}
		candidate.Schedule = append(candidate.Schedule, f)
	}
	if candidate.Schedule.sort(); affected {
		p.adopt(candidate)
	}
}

// storeFault chooses the target and the parameters of a fault of the object store.
func (gen *generator) storeFault(k Kind) (Selector, Params) {
	var p Params
	if k.DestroysObjects() {
		return Everyone, p
	}
	if !slices.Contains([]Kind{StoreOutage, StoreStaleList, StoreRetain, StoreThrottle, StoreImpatient}, k) && gen.coin() {
		p.Share = gen.fraction(1, 2)
	}
	if (k == StoreError || k == StoreSlow || k == StoreHang) && gen.coin() {
		p.Op = weighted(gen.r, []option[string]{{"put", 45}, {"get", 35}, {"delete", 10}, {"list", 10}})
	}
	switch k {
	case StoreError:
		p.Status = storeStatuses[gen.r.IntN(len(storeStatuses))]
	case StoreSlow: // longer than most fetches wait, and sometimes longer than the store's timeout
		p.Delay = &Delay{Distribution: "constant", Mean: millis(between(gen.r, 350, 700))}
		if gen.r.IntN(3) == 0 {
			p.Delay.Distribution = "exponential"
		}
	case StoreThrottle:
		p.Delay = &Delay{Distribution: "constant", Mean: millis(between(gen.r, 5, 200))}
	case StoreImpatient:
		p.Delay = &Delay{Distribution: "constant", Mean: millis(between(gen.r, 100, 2000))}
	case StoreLate, StoreRetain:
		p.Delay = &Delay{Distribution: "constant", Mean: millis(between(gen.r, 200, 8000))}
	}
	if gen.coin() {
		return Everyone, p
	}
	return gen.victim(), p
}
