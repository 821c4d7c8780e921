package chaos

import (
	"strings"
	"sync"
)

// A Kind names what a fault does. [Kinds] lists all; [Kind.Doc] describes each in a sentence.
type Kind string

// A row of the table of kinds.
type row struct {
	kind Kind
	doc  string // what it does, beginning with a verb
	on   class

	traits   trait
	minNodes int        // smaller clusters have no such fault
	targets  *targets   // whom it may hit; nil for any selector
	params   []param    // that it takes
	reach    linkRule   // the links that it acts on; nil for none
	apply    action     // begins it
	undo     action     // ends it; none of an instant kind
	draw     singleDraw // whom and with which parameters it is drawn; nil for a kind that only scenes have
}

// A class says which part of a node or of the network a kind acts on, and so what overlapping faults have in common.
type class int

const (
	onLinks   class = iota // between nodes, and between nodes and clients
	onProcess              // ends the process; undoing it starts the process again
	onDisk
	onMemory
	onClock   // the process stands still, or its clocks are wrong
	onLeaders // partitions get other leaders, and nothing fails
	onMedium  // stored bytes change, and the disk works as before
	onCopies  // a node's data is copied, and the node itself is not affected
)

// A trait is something that some kinds have in common, whatever their class.
type trait uint

const (
	instant       trait = 1 << iota // it happens at once and has no end: For must be zero
	mayStay                         // it may last to the end of the run (core.go)
	whileForming                    // it may strike while the cluster forms (drawfounding.go)
	fromStart                       // it begins with the run
	cutsLinks                       // it cuts the links that it reaches, where others slow or reset them
	armed                           // it waits for a call of the process
	clean                           // the process ends by its own decision, with all that it has written
	runsOn                          // the process runs again before the fault ends
	mayEnd                          // the process may end by its own decision
	givesUpCopies                   // the node may give up copies of partitions that it can't vouch for
	losesUnsynced                   // the disk then lacks what had not been synced
	losesSynced                     // the disk then lacks what had been synced
	hidesLoss                       // with losesSynced: the quorum's log may not show it
	gentle                          // no node ends by it, or is lost to the others
	byOperator                      // with losesSynced: the limits of recovery.go apply
	exclusive                       // no other fault may act during it, or shortly before it
)

var made struct {
	once  sync.Once
	table []row
	rows  map[Kind]*row
}

// table is made when it is first asked for. The simulator's guest never asks, and doesn't have to hold all that the rows refer to.
func table() []row {
	made.once.Do(func() {
		made.table, made.rows = kinds(), map[Kind]*row{}
		for i := range made.table {
			made.rows[made.table[i].kind] = &made.table[i]
		}
	})
	return made.table
}

// Kinds lists every kind, in the order of the documentation.
func Kinds() []Kind {
	out := make([]Kind, len(table()))
	for i, r := range table() {
		out[i] = r.kind
	}
	return out
}

// Doc describes in a sentence what the kind does; empty for an unknown kind.
func (k Kind) Doc() string {
	if r := k.row(); r != nil {
		return r.doc
	}
	return ""
}

// TakesProcess is true of the kinds that end the process (or are armed to), and whose undoing starts it again.
func (k Kind) TakesProcess() bool { return k.acts(onProcess) }

// KeepsDown is true of the kinds that leave a node without a process until they are undone.
func (k Kind) KeepsDown() bool { return k.TakesProcess() && !k.has(armed|runsOn) }

// OnDisk is true of the kinds that act on a disk alone.
func (k Kind) OnDisk() bool { return k.acts(onDisk) }

// OnLinks is true of the kinds that act on connections.
func (k Kind) OnLinks() bool { return k.acts(onLinks) }

// MayKill is true of the kinds that can make a process end by its own decision.
func (k Kind) MayKill() bool { return k.has(mayEnd) }

// Partitions is true of the kinds that cut links: [Links] says which.
func (k Kind) Partitions() bool { return k.has(cutsLinks) }

// LosesUnsynced is true of the kinds that end a process at once, with what it had written and not synced.
func (k Kind) LosesUnsynced() bool { return k.has(losesUnsynced) && !k.has(armed) }

// Doubtful is true of the kinds after which a node lacks what it had written, or can't vouch for it.
func (k Kind) Doubtful() bool { return k.has(losesSynced | losesUnsynced | mayEnd) }

// unclean is true of the kinds that may end a process without its consent.
func (k Kind) unclean() bool { return k.TakesProcess() && !k.has(clean) || k.MayKill() }

func (k Kind) acts(on class) bool { r := k.row(); return r != nil && r.on == on }

// has says whether a kind has any of some traits.
func (k Kind) has(any trait) bool { r := k.row(); return r != nil && r.traits&any != 0 }

func (k Kind) row() *row {
	table()
	return made.rows[k]
}

func joinKinds(kinds []Kind) string {
	names := make([]string, len(kinds))
	for i, k := range kinds {
		names[i] = string(k)
	}
	return strings.Join(names, ", ")
}
