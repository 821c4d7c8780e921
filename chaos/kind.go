package chaos

import (
	"strings"
	"sync"
)

// A Kind names what a fault does. [Kinds] lists all; [Kind.Doc] describes each in a sentence.
type Kind string

// A kindSpec is a row in the table of kinds.
type kindSpec struct {
	kind Kind
	doc  string // what it does, as a verb phrase
	on   class

	traits   trait
	minNodes int         // minimum cluster size
	targets  *targetRule // valid targets; nil for any selector
	params   []param     // accepted parameters
	links    linkRule    // affected links; nil for none
	apply    action      // starts the fault
	undo     action      // ends the fault; unset for instant kinds
}

// A class identifies the part of a node or of the network on which a kind acts. Overlapping faults
// of one class affect the same resource.
type class int

const (
	onLinks   class = iota // between nodes, and between nodes and clients
	onProcess              // stops the process; undoing the fault restarts it
	onDisk
	onMemory
	onClock   // the process is paused, or its clocks are wrong
	onLeaders // leadership moves without any failure
	onMedium  // stored bytes change, but the disk keeps working
	onBackup  // a node's data is copied without affecting the node
	onStore   // requests to the object store
)

// A trait is a property of a kind that is independent of its class.
type trait uint

const (
	instant           trait = 1 << iota // has no duration, so For must be zero
	mayStay                             // may last until the end of the run (downnodes.go)
	whileForming                        // may strike during cluster formation
	fromStart                           // starts at time 0
	cutsLinks                           // cuts its links, rather than slowing or resetting them
	armed                               // waits for a system call of the process, and fires there
	clean                               // the process shuts down cleanly and keeps all its data
	restarts                            // the process runs again before the fault ends
	mayExit                             // the process may decide to exit
	discardsReplicas                    // the node may discard replicas that it cannot trust
	losesUnsyncedData                   // the disk loses unsynced data
	losesSyncedData                     // the disk loses synced data
	hidesLoss                           // with losesSyncedData: the quorum's log may not reveal the loss
	gentle                              // stops no node and cuts none off from the others
	byOperator                          // with losesSyncedData: the limits of recovery.go apply
	exclusive                           // no other fault may be active during it or shortly before it
)

var kindTable struct {
	once  sync.Once
	table []kindSpec
	rows  map[Kind]*kindSpec
}

// table returns the table of kinds, which it builds on first use. The WebAssembly build that runs
// inside the simulator never calls it, so the linker can drop all code that the rows refer to.
func table() []kindSpec {
	kindTable.once.Do(func() {
		kindTable.table, kindTable.rows = kindSpecs(), map[Kind]*kindSpec{}
		for i := range kindTable.table {
			kindTable.rows[kindTable.table[i].kind] = &kindTable.table[i]
		}
	})
	return kindTable.table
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
	if r := k.spec(); r != nil {
		return r.doc
	}
	return ""
}

// TakesProcess reports whether k stops the process, immediately or at a later system call. Undoing
// such a fault restarts the process.
func (k Kind) TakesProcess() bool { return k.acts(onProcess) }

// KeepsDown reports whether k leaves a node without a process until it is undone.
func (k Kind) KeepsDown() bool { return k.TakesProcess() && !k.has(armed|restarts) }

// OnDisk reports whether k acts only on a disk.
func (k Kind) OnDisk() bool { return k.acts(onDisk) }

// OnLinks reports whether k acts on connections.
func (k Kind) OnLinks() bool { return k.acts(onLinks) }

// MayKill reports whether k can make a process decide to exit.
func (k Kind) MayKill() bool { return k.has(mayExit) }

// Partitions reports whether k cuts links. [Links] returns which ones.
func (k Kind) Partitions() bool { return k.has(cutsLinks) }

// LosesUnsynced reports whether k stops a process immediately and discards its unsynced writes.
func (k Kind) LosesUnsynced() bool { return k.has(losesUnsyncedData) && !k.has(armed) }

// LosesSynced reports whether k destroys data that a node has synced.
func (k Kind) LosesSynced() bool { return k.has(losesSyncedData) }

// Doubtful reports whether k can make a node lose written data, or distrust it.
func (k Kind) Doubtful() bool { return k.has(losesSyncedData | losesUnsyncedData | mayExit) }

// unclean reports whether k may stop a process without a clean shutdown.
func (k Kind) unclean() bool { return k.TakesProcess() && !k.has(clean) || k.MayKill() }

func (k Kind) acts(on class) bool { r := k.spec(); return r != nil && r.on == on }

// has reports whether k has any of the given traits.
func (k Kind) has(any trait) bool { r := k.spec(); return r != nil && r.traits&any != 0 }

func (k Kind) spec() *kindSpec {
	table()
	return kindTable.rows[k]
}

func joinKinds(kinds []Kind) string {
	names := make([]string, len(kinds))
	for i, k := range kinds {
		names[i] = string(k)
	}
	return strings.Join(names, ", ")
}
