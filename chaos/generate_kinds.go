package chaos

import (
	"slices"
	"time"
)

// targetAndParams chooses the target and the parameters for a single fault of the given kind. The
// target is empty if the kind does not fit the cluster, or is never generated on its own.
func (gen *generator) targetAndParams(k Kind) (Selector, Params) {
	switch k {
	case Isolate:
		return gen.victim(), Params{Clients: gen.coin()}
	case Split:
		return gen.side()
	case OneWay:
		direction := "in"
		if gen.coin() {
			direction = "out"
		}
		return gen.victim(), Params{Direction: direction, Clients: gen.coin()}
	case Bridge, Crash, Stop, Pause, HandOver, StallDisk, HungDisk, FailedLog, BlockPort, Reject, ForeignFiles:
		return gen.victim(), Params{}
	case Ring:
		return Everyone, Params{}
	case Reset, LoseConns:
		return gen.victimOrAll(), Params{Clients: gen.coin()}
	case SlowLink:
		return gen.slowness()
	case NoConnects:
		return gen.victim(), Params{Refuse: gen.coin()}
	case ShortIO:
		return gen.victimOrAll(), Params{Share: gen.fraction(0, 5)}
	case CrashAtCall:
		return gen.victim(), Params{Call: 1 + gen.r.Int64N(1<<between(gen.r, 4, 14))}
	case CrashAtPoint, PowerAtPoint:
		return gen.point()
	case PowerLoss, Remount:
		return gen.powerVictim(), Params{}
	case CrashLoop:
		return gen.victim(), Params{Every: millis(between(gen.r, 50, 3000))}
	case OldVersion:
		return gen.victimOrAll(), Params{}
	case WipeDisk, LostLog, FlippedBit:
		return Node(gen.lost), Params{}
	case MissingDir:
		return Node(gen.lost), Params{Dir: 2}
	case CloggedDir:
		return gen.victim(), Params{Dir: between(gen.r, 1, max(gen.cluster.Dirs, 1))}
	case SlowSync:
		return gen.victimOrAll(), Params{Delay: &Delay{Distribution: "constant", Mean: millis(between(gen.r, 20, 800))}}
	case NameServer:
		return gen.victimOrAll(), Params{Delay: &Delay{Distribution: "constant", Mean: millis(between(gen.r, 100, 3000))}, Refuse: gen.coin()}
	case CopyCluster:
		return Node(between(gen.r, 1, gen.cluster.InitialVoters())), Params{Every: millis(between(gen.r, 2000, 6000))}
	case SwapDisks:
		return gen.pair()
	case MemoryLimit:
		return gen.victim(), Params{Bytes: int64(between(gen.r, 0, 8)) << 20}
	case ClockStep:
		return gen.clockStep()
	case ClockDrift:
		return gen.victim(), Params{PPM: gen.sign() * int64(1) << between(gen.r, 6, 18)}
	case SlowDisk:
		return gen.victimOrAll(), Params{Factor: float64(between(gen.r, 2, 100))}
	case DiskError:
		return gen.victim(), Params{Op: Ops[gen.r.IntN(len(Ops))], Share: gen.fraction(1, 6)}
	case FullDisk:
		return gen.victimOrAll(), Params{Bytes: int64(between(gen.r, 0, 16)) << 12}
	case FailedDir:
		return gen.directory()
	case BitRot:
		return gen.victim(), Params{Share: gen.fraction(3, 11)}
	case OldDisk:
		return Node(max(gen.lost, voters+1)), Params{}
	}
	if k.OnStore() {
		return gen.storeFault(k)
	}
	return "", Params{}
}

// victim chooses a node, preferring partition leaders and the active controller.
func (gen *generator) victim() Selector {
	switch n := gen.r.IntN(10); {
	case n < 3:
		t := gen.cluster.Topics[gen.r.IntN(len(gen.cluster.Topics))]
		return LeaderOf(t.Name, gen.r.IntN(t.Partitions))
	case n < 5:
		return ActiveController
	}
	return Node(between(gen.r, 1, gen.cluster.Nodes))
}

func (gen *generator) victimOrAll() Selector {
	if gen.r.IntN(3) == 0 {
		return Everyone
	}
	return gen.victim()
}

func (gen *generator) powerVictim() Selector {
	if gen.power != 0 {
		return Node(gen.power)
	}
	return gen.victim()
}

// side chooses the nodes on one side of a split, and whether clients are on the other side.
func (gen *generator) side() (Selector, Params) {
	n := gen.cluster.Nodes
	if n < 2 {
		return "", Params{}
	}
	side := gen.r.Perm(n)[:between(gen.r, 1, n-1)]
	for i := range side {
		side[i]++
	}
	slices.Sort(side)
	return Nodes(side...), Params{Clients: gen.coin()}
}

// slowness chooses a delay, a bandwidth limit or both.
func (gen *generator) slowness() (Selector, Params) {
	p := Params{Clients: gen.coin()}
	if gen.r.IntN(3) > 0 {
		mean := millis(between(gen.r, 1, 300))
		switch gen.r.IntN(3) {
		case 0:
			p.Delay = &Delay{Distribution: "constant", Mean: mean}
		case 1:
			p.Delay = &Delay{Distribution: "exponential", Mean: mean}
		case 2:
			p.Delay = &Delay{Distribution: "bimodal", Mean: millis(1), Slow: mean * 5, SlowShare: 0.05}
		}
	}
	if p.Delay == nil || gen.r.IntN(3) == 0 {
		p.BytesPerSecond = int64(1) << between(gen.r, 14, 20)
	}
	return gen.victimOrAll(), p
}

// point chooses the disk call at which an armed fault fires.
func (gen *generator) point() (Selector, Params) {
	p := Params{Point: Points[gen.r.IntN(len(Points))], Nth: int64(between(gen.r, 1, 20))}
	return gen.victim(), p
}

// fraction returns a power of two between 2^-most and 2^-least.
func (gen *generator) fraction(least, most int) float64 {
	return 1 / float64(int64(1)<<between(gen.r, least, most))
}

// pair chooses two distinct nodes.
func (gen *generator) pair() (Selector, Params) {
	if gen.cluster.Nodes < 2 {
		return "", Params{}
	}
	two := gen.r.Perm(gen.cluster.Nodes)[:2]
	slices.Sort(two)
	return Nodes(two[0]+1, two[1]+1), Params{}
}

func (gen *generator) sign() int64 {
	if gen.coin() {
		return -1
	}
	return 1
}

// clockStep chooses a step of the wall clock: usually a small one, as NTP makes, and sometimes up
// to a day, as an operator might. After a larger step, brokers would expire their producer state
// (producer.id.expiration.ms) and treat a retried batch as new.
func (gen *generator) clockStep() (Selector, Params) {
	step := millis(between(gen.r, 1, 5000))
	if gen.r.IntN(3) == 0 {
		step = Duration(time.Duration(between(gen.r, 1, 23*60)) * time.Minute)
	}
	return gen.victim(), Params{Step: Duration(gen.sign()) * step}
}
