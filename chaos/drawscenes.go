package chaos

import (
	"strconv"
	"time"
)

// Scenes are families whose events are several faults in a certain order, since what they are after takes more than one, each
// within a moment of the other: independent faults meet like that once in hundreds of seeds. Every fault of a scene is one
// of the catalogue and valid alone.
var scenes = []family{
	{name: "depose", on: sceneOn, apart: true, draw: (*drawer).depose},
	{name: "succession", on: sceneOn, apart: true, draw: (*drawer).succession},
	{name: "catch-up", on: sceneOn, apart: true, draw: (*drawer).catchUp},
	{name: "lone-power", on: sceneOn, apart: true, draw: (*drawer).lonePower},
	{name: "blackout", on: sceneOn, apart: true, draw: (*drawer).blackout},
	{name: "arbiter", on: sceneOn, apart: true, draw: (*drawer).arbiter},
	{name: "estranged", on: sceneOn, apart: true, draw: (*drawer).estranged},
}

// sceneOn is the chance that a seed has a scene: some fit only some of the clusters, and they are what finds most.
const sceneOn = 0.4

// session is broker.session.timeout.ms: who is silent for longer is fenced.
func (c *Cluster) session() Duration {
	ms, err := strconv.Atoi(c.Config["broker.session.timeout.ms"])
	if err != nil {
		return Duration(9 * time.Second) // Kafka's default
	}
	return millis(ms)
}

// aLeader selects who leads some partition.
func (d *drawer) aLeader() Selector {
	t := d.cluster.Topics[d.r.IntN(len(d.cluster.Topics))]
	return LeaderOf(t.Name, d.r.IntN(t.Partitions))
}

// overthrow cuts a leader off from the other nodes for as long as it takes to elect another, and some. Its clients still reach
// it: it goes on leading in their eyes, and may answer nothing that the others do not have.
func (d *drawer) overthrow(at Duration, leader Selector) Fault {
	return Fault{At: at, For: d.cluster.session() + millis(between(d.r, 1000, 4000)), Kind: Isolate, Target: leader}
}

// depose overthrows a leader. Some find disks slow when they are back: what they have written alone is still on its way to the disk when they have to
// cut it off.
func (d *drawer) depose() []Fault { return d.slowReturn([]Fault{d.overthrow(d.at, d.aLeader())}) }

// slowReturn slows all disks in half of the cases, when the first of some faults ends.
func (d *drawer) slowReturn(faults []Fault) []Fault {
	if d.coin() {
		return faults
	}
	slow := Fault{At: faults[0].End() - millis(500), For: millis(between(d.r, 1000, 3000)), Kind: SlowDisk, Target: Everyone, Params: Params{Factor: float64(between(d.r, 10, 100))}}
	return append(faults, slow)
}

// outrun has leaders hand over a few times while followers lag by slow links. Each then cuts off what it has just written, amid all that it still does
// with that.
func (d *drawer) outrun() []Fault {
	var out []Fault
	at := d.at
	for range between(d.r, 3, 6) {
		at += millis(between(d.r, 500, 1200))
		out = append(out, Fault{At: at, Kind: HandOver, Target: d.aLeader()})
	}
	lag := Delay{Distribution: "constant", Mean: millis(between(d.r, 20, 80))}
	return append(out, Fault{At: d.at, For: at + millis(500) - d.at, Kind: SlowLink, Target: Everyone, Params: Params{Delay: &lag}})
}

// succession takes a leader away, and then its successor, before or soon after the replicas have come to agree with it.
func (d *drawer) succession() []Fault {
	leader := d.aLeader()
	first := Fault{At: d.at, For: d.length, Kind: Crash, Target: leader}
	if d.coin() {
		first = d.overthrow(d.at, leader)
	}
	at := d.at + millis(between(d.r, 20, 1500))
	switch {
	case first.Kind == Isolate && d.coin():
		at += first.For // who is back may be elected again
	case first.Kind == Isolate:
		at += d.cluster.session()
	}
	second := Fault{At: at, For: millis(between(d.r, 100, 3000)), Kind: Crash, Target: leader}
	if d.coin() {
		second = d.overthrow(at, leader)
	}
	return []Fault{first, second}
}

// catchUp keeps a node away for a while and lets it come back over a link so thin that it needs time to catch up; meanwhile a
// leader is overthrown. The first answer that the node gets holds all that it lacked when it asked, so the time that counts
// begins when that answer is through.
func (d *drawer) catchUp() []Fault {
	late := Node(between(d.r, 1, d.cluster.Nodes))
	away := Fault{At: d.at, For: millis(between(d.r, 4000, 9000)), Kind: Stop, Target: late}
	thin := Fault{
		At: away.End() - millis(100), For: d.cluster.session() + Duration(13*time.Second), Kind: SlowLink, Target: late,
		Params: Params{BytesPerSecond: 1 << between(d.r, 12, 13)},
	}
	return []Fault{away, thin, d.overthrow(away.End()+millis(between(d.r, 1000, 9000)), d.aLeader())}
}

// lonePower is for clusters that survive the loss of one node's power as long as the others keep what they have.
func (d *drawer) lonePower() []Fault {
	if d.power == 0 || d.cluster.Nodes < 3 {
		return nil
	}
	return d.oneOfTwo(d.power, PowerLoss)
}

// oneOfTwo strikes a node with a fault by which it loses records, when it is one of the two last members of an ISR, and cuts the other off just then.
// The node is then alone with one that was never told of the records, and neither may lead.
func (d *drawer) oneOfTwo(victim int, kind Kind) []Fault {
	var pair []int
	for _, i := range d.r.Perm(d.cluster.Nodes) {
		if i+1 != victim && len(pair) < 2 {
			pair = append(pair, i+1)
		}
	}
	cut := d.at + millis(between(d.r, 500, 1200))
	return []Fault{
		{At: d.at, For: millis(between(d.r, 1200, 2500)), Kind: Stop, Target: Node(pair[0])},
		{At: cut, For: d.cluster.session() + millis(between(d.r, 3000, 6000)), Kind: Isolate, Target: Node(pair[1])},
		{At: cut + millis(between(d.r, 20, 500)), For: millis(between(d.r, 100, 1000)), Kind: kind, Target: Node(victim)},
	}
}

// blackout is for clusters that survive it. It takes everybody's power, now and then while disks are so slow that there is always
// something on its way to them, and now and then twice: the second time from nodes that have just come to terms. A leader may
// come back later than the others; it is then the last that is known to have led, and it is its log that counts.
func (d *drawer) blackout() []Fault {
	if d.power != 0 {
		return nil
	}
	var out []Fault
	at, leader := d.at, d.aLeader()
	if d.coin() {
		slow := Fault{At: at, For: millis(between(d.r, 1500, 4000)), Kind: SlowDisk, Target: Everyone, Params: Params{Factor: float64(between(d.r, 10, 100))}}
		if d.coin() {
			slow.Target = leader
		}
		out, at = append(out, slow), slow.End()-millis(between(d.r, 50, 500))
	}
	dark := Fault{At: at, For: d.length, Kind: PowerLoss, Target: Everyone}
	out = append(out, dark)
	if d.r.IntN(3) > 0 {
		out = append(out, Fault{At: at, For: d.length + millis(between(d.r, 1000, 6000)), Kind: PowerLoss, Target: leader})
	}
	if d.coin() {
		out = append(out, Fault{At: dark.End() + millis(between(d.r, 200, 5000)), For: millis(between(d.r, 100, 2000)), Kind: PowerLoss, Target: Everyone})
	}
	return out
}

// arbiter lets two voters compete for the vote of a third, which is all that connects them, and which loses its power as soon as it has
// something to sync: what it has promised to one it may not give to the other.
func (d *drawer) arbiter() []Fault {
	third := d.power
	if third == 0 {
		third = between(d.r, 1, voters)
	}
	if d.cluster.Nodes != voters || third > voters {
		return nil
	}
	apart := Fault{At: d.at, For: millis(between(d.r, 4000, 9000)), Kind: Bridge, Target: Node(third)}
	dark := Fault{At: d.at + millis(between(d.r, 100, 500)), For: millis(between(d.r, 10, 500)), Kind: PowerLoss, Target: Node(third)}
	out := []Fault{apart, dark} // whoever led, there is an election now
	for at := dark.End() + millis(between(d.r, 10, 300)); at < apart.End(); {
		armed := Fault{At: at, For: millis(between(d.r, 300, 1500)), Kind: PowerAtPoint, Target: Node(third), Params: Params{Point: "sync", Nth: 1}}
		out, at = append(out, armed), armed.End()+millis(between(d.r, 10, 300))
	}
	return out
}

// estranged keeps a leader from the controller for longer than its session, while a third node hears both it and its successor; or it stands still for
// as long, and then goes on as if nothing had happened. Whatever it could still do shows when its successor is succeeded.
func (d *drawer) estranged() []Fault {
	leader, length := d.aLeader(), d.cluster.session()
	apart := Fault{At: d.at, For: length + millis(between(d.r, 1000, 6000)), Kind: Bridge, Target: Node(between(d.r, 1, d.cluster.Nodes))}
	if d.coin() { // and has as much to answer as its clients have patience for
		apart = Fault{At: d.at, For: length + millis(between(d.r, 50, 1000)), Kind: Pause, Target: leader}
	}
	return d.slowReturn([]Fault{apart, {At: apart.End() + millis(between(d.r, 100, 2000)), For: millis(between(d.r, 100, 3000)), Kind: Crash, Target: leader}})
}
