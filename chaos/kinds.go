package chaos

import (
	"slices"
	"time"
)

// The kinds of fault. None of them drops, repeats or reorders bytes within a live TCP stream: a cut
// link buffers what is sent and delivers it when the cut ends, unless the connection times out
// first.
const (
	Isolate      Kind = "isolate"
	Split        Kind = "split"
	OneWay       Kind = "one-way"
	Bridge       Kind = "bridge"
	Ring         Kind = "ring"
	Reset        Kind = "reset"
	SlowLink     Kind = "slow-link"
	LoseConns    Kind = "lose-connections"
	NoConnects   Kind = "no-connects"
	ShortIO      Kind = "short-io"
	Crash        Kind = "crash"
	CrashAtCall  Kind = "crash-at-call"
	CrashAtPoint Kind = "crash-at-point"
	PowerLoss    Kind = "power-loss"
	PowerAtPoint Kind = "power-loss-at-point"
	Stop         Kind = "stop"
	LateStart    Kind = "late-start"
	CrashLoop    Kind = "crash-loop"
	MemoryLimit  Kind = "memory-limit"
	OldVersion   Kind = "old-version"
	SlowDisk     Kind = "slow-disk"
	StallDisk    Kind = "stall-disk"
	DiskError    Kind = "disk-error"
	FullDisk     Kind = "full-disk"
	FailedDir    Kind = "failed-directory"
	FailedLog    Kind = "failed-log"
	CloggedDir   Kind = "clogged-directory"
	BitRot       Kind = "bit-rot"
	Misdirected  Kind = "misdirected-write"
	WipeDisk     Kind = "wipe-disk"
	OldDisk      Kind = "old-disk"
	SwapDisks    Kind = "swap-disks"
	Remount      Kind = "remount"
	ForeignFiles Kind = "foreign-files"
	LostLog      Kind = "lost-log"
	FlippedBit   Kind = "flipped-bit"
	MissingDir   Kind = "missing-directory"
	Pause        Kind = "pause"
	ClockStep    Kind = "clock-step"
	ClockDrift   Kind = "clock-drift"
	HandOver     Kind = "hand-over"
)

// Ops lists the values of op, a parameter of disk-error.
var Ops = []string{"read", "write", "sync"}

// Points lists the values of point, a parameter of crash-at-point and power-loss-at-point: the disk
// calls at which an update can be torn.
var Points = []string{"create", "remove", "rename", "sync", "sync-dir", "truncate", "write"}

// AnyPoint can be used instead of one of Points, and matches all of them.
const AnyPoint = "any"

// kindSpecs returns one row per kind. A row defines how the kind is applied and undone, in terms of
// the interfaces in actions.go, its parameters and their ranges, and its effects on a node. The
// simulator, the harness for real processes, validation and the generators all use this table.
//
// The order is that of the documentation; no plan depends on it.
func kindSpecs() []kindSpec {
	return append([]kindSpec{
		// The network.
		{
			kind: Isolate, on: onLinks, traits: cutsLinks | mayStay, links: touching,
			doc:    "disconnect the targets from all other nodes and, with clients=true, from clients",
			params: []param{{name: "clients"}},
			apply:  actionOf(Network.SetLinks), undo: actionOf(Network.SetLinks),
		},
		{
			kind: Split, on: onLinks, traits: cutsLinks, minNodes: 2, links: crossing,
			doc:    "cut the links between the targets and the other nodes; with clients=true, clients cannot reach the targets",
			params: []param{{name: "clients"}},
			apply:  actionOf(Network.SetLinks), undo: actionOf(Network.SetLinks),
		},
		{
			kind: OneWay, on: onLinks, traits: cutsLinks, links: directed,
			doc:    "block traffic to the targets (direction=in) or from them (direction=out); the other direction stays open",
			params: []param{{name: "clients"}, {name: "direction", need: required, validate: oneOf("in", "out")}},
			apply:  actionOf(Network.SetLinks), undo: actionOf(Network.SetLinks),
		},
		{
			kind: Bridge, on: onLinks, traits: cutsLinks, minNodes: 3, targets: singleNode, links: betweenHalves,
			doc:   "split the other nodes by number into two halves that can reach the target, but not each other",
			apply: actionOf(Network.SetLinks), undo: actionOf(Network.SetLinks),
		},
		{
			kind: Ring, on: onLinks, traits: cutsLinks, minNodes: 4, targets: everyNode, links: acrossRing,
			doc:   "connect each node only to its neighbours by number, so that each node sees a different majority",
			apply: actionOf(Network.SetLinks), undo: actionOf(Network.SetLinks),
		},
		{
			kind: Reset, on: onLinks, traits: instant | gentle, links: touching,
			doc:    "reset the targets' connections to other nodes and, with clients=true, to clients",
			params: []param{{name: "clients"}},
			apply:  actionOf(Connections.ResetConnections),
		},
		{
			kind: SlowLink, on: onLinks, links: touching,
			doc: "add a delay, a bandwidth limit or both to the targets' links",
			params: []param{
				{name: "clients"}, {name: "delay", need: alternative, validate: delays(time.Minute)},
				{name: "bytes_per_second", need: alternative, validate: atLeast[int64](1 << 10)},
			},
			apply: actionOf(Network.SetLinks), undo: actionOf(Network.SetLinks),
		},
		{
			kind: LoseConns, on: onLinks, links: touching,
			doc:    "silently drop all data on the targets' open connections to other nodes; new connections work",
			params: []param{{name: "clients"}},
			apply:  actionOf(ConnectionLosses.LoseConnections), undo: actionOf(ConnectionLosses.RestoreConnections),
		},
		{
			kind: NoConnects, on: onLinks, traits: gentle,
			doc:    "ignore connection attempts to the targets, or refuse them with refuse=true; open connections keep working",
			params: []param{{name: "refuse"}},
			apply:  actionOf(Sockets.SetSockets), undo: actionOf(Sockets.SetSockets),
		},
		{
			kind: ShortIO, on: onLinks, traits: gentle,
			doc:    "make a fraction (share) of the targets' socket reads and writes transfer only some of the bytes",
			params: []param{{name: "share", need: required, validate: above(0.0, 1)}},
			apply:  actionOf(Sockets.SetSockets), undo: actionOf(Sockets.SetSockets),
		},
		lateRequestsKind(),

		// Processes. Each is restarted when the fault ends.
		{
			kind: Crash, on: onProcess, traits: mayStay | whileForming,
			doc:   "kill the process, like kill -9; its writes stay in the page cache",
			apply: actionOf(Processes.Kill), undo: actionOf(Processes.Start),
		},
		{
			kind: CrashAtCall, on: onProcess, traits: armed | whileForming,
			doc:    "kill the process just before its host call with the number call, counted from the start of the fault",
			params: []param{{name: "call", need: required, validate: inRange[int64](1, 1<<40)}},
			apply:  actionOf(Machines.Arm), undo: actionOf(Machines.Disarm),
		},
		{
			kind: CrashAtPoint, on: onProcess, traits: armed | whileForming,
			doc:    "kill the process at the nth (default: first) disk call of the type point",
			params: []param{{name: "point", need: required, validate: oneOf(append(slices.Clone(Points), AnyPoint)...)}, {name: "nth", validate: inRange[int64](1, 1<<40)}},
			apply:  actionOf(Machines.Arm), undo: actionOf(Machines.Disarm),
		},
		{
			kind: PowerLoss, on: onProcess, traits: losesUnsyncedData,
			doc:   "cut the machine's power; its disk loses unsynced blocks and directory entries",
			apply: actionOf(Machines.CutPower), undo: actionOf(Processes.Start),
		},
		{
			kind: PowerAtPoint, on: onProcess, traits: armed | losesUnsyncedData,
			doc:    "like crash-at-point, but cut the machine's power, for example between a write and its sync, or a rename and the directory's sync",
			params: []param{{name: "point", need: required, validate: oneOf(append(slices.Clone(Points), AnyPoint)...)}, {name: "nth", validate: inRange[int64](1, 1<<40)}},
			apply:  actionOf(Machines.Arm), undo: actionOf(Machines.Disarm),
		},
		{
			kind: Stop, on: onProcess, traits: clean,
			doc:   "stop the process cleanly, like SIGTERM",
			apply: actionOf(Processes.Stop), undo: actionOf(Processes.Start),
		},
		{
			kind: LateStart, on: onProcess, traits: clean | fromStart, targets: laterNode,
			doc:   "delay the node's first start, so that it joins a cluster that has topics; not allowed for voters",
			apply: actionOf(Processes.Kill), undo: actionOf(Processes.Start),
		},
		{
			kind: CrashLoop, on: onProcess, traits: restarts,
			doc:    "kill and immediately restart the process whenever it has run for the duration every",
			params: []param{{name: "every", need: required, validate: above(0, Duration(time.Minute))}},
			apply:  actionOf(Machines.KillRepeatedly), undo: actionOf(Processes.Start),
		},
		{
			kind: OldVersion, on: onProcess, traits: clean | restarts,
			doc:   "stop the process cleanly and start the older build given to the run; when the fault ends, upgrade it in the same way",
			apply: actionOf(Machines.RunOlder), undo: actionOf(Machines.RunNewer),
		},
		{
			kind: Misconfigure, on: onProcess, traits: restarts,
			doc:    "kill the process and start it with other broker settings, which may keep it from working; when the fault ends, restore its own in the same way",
			params: []param{{name: "settings", need: required, validate: settingLists()}},
			apply:  actionOf(Configurations.SetSettings), undo: actionOf(Configurations.SetSettings),
		},
		{
			kind: WipeDisk, on: onProcess, traits: losesSyncedData, minNodes: 3, targets: sameNode,
			doc:   "kill the process and replace its disk with an empty one",
			apply: actionOf(Disks.Wipe), undo: actionOf(Processes.Start),
		},
		{
			kind: SwapDisks, on: onProcess, traits: mayExit, minNodes: 2, targets: numberedPair,
			doc:   "kill two processes and start them with each other's disks, which they must reject; swap the disks back when the fault ends",
			apply: actionOf(Disks.Swap), undo: actionOf(Disks.SwapBack),
		},
		{
			kind: Remount, on: onProcess, traits: losesUnsyncedData,
			doc:   "kill the process and fail its file system; unsynced data is lost although the machine keeps running",
			apply: actionOf(Machines.Remount), undo: actionOf(Processes.Start),
		},
		{
			kind: ForeignFiles, on: onProcess,
			doc:   "kill the process and add to its log directories a directory, a file and a log that the broker does not own and must keep, and directories named like partitions",
			apply: actionOf(Disks.PlantFiles), undo: actionOf(Processes.Start),
		},
		{
			kind: LostLog, on: onProcess, traits: losesSyncedData,
			doc:   "kill the process and delete the directory of its largest log",
			apply: actionOf(Disks.DeleteLog), undo: actionOf(Processes.Start),
		},
		{
			kind: FlippedBit, on: onProcess, traits: losesSyncedData,
			doc:   "kill the process and flip a bit in the last record of its largest log, on the storage medium",
			apply: actionOf(Disks.FlipBit), undo: actionOf(Processes.Start),
		},
		{
			kind: CopyTwice, on: onProcess, traits: clean,
			doc:   "stop the process cleanly and add to its logs the segment files that only their latest backup has, like a second rsync without --delete",
			apply: actionOf(Processes.Stop), undo: actionOf(StoppedNodes.CopyOverBackup),
		},
		{
			kind: DecayActive, on: onProcess, traits: clean, minNodes: 2,
			doc:   "stop the process cleanly and flip a bit that no checksum covers in each active segment: in a base offset, a leader epoch or the transaction index; in a compacted log, in a base offset after a gap. In partition 1, replace the first batch by another valid one",
			apply: actionOf(Processes.Stop), undo: actionOf(StoppedNodes.DecayActive),
		},
		{
			kind: MissingDir, on: onProcess, traits: losesSyncedData | restarts,
			doc: "restart the process with log directory number dir empty, as if it were not mounted; when the fault ends, restart it with the " +
				"original directory",
			params: []param{{name: "dir", need: required, validate: directories(2)}},
			apply:  actionOf(Disks.Unmount), undo: actionOf(Disks.Mount),
		},

		// Further machines.
		{
			kind: CopyCluster, on: onBackup, traits: gentle, targets: fixedNodes,
			doc: "start copies of the targets' disks at other addresses, with a configuration that names only the copies, and restart them at " +
				"the interval every; if they are no majority of the voters, recover the quorum on the first",
			params: []param{{name: "every", need: required, validate: above(0, Duration(time.Minute))}},
			apply:  actionOf(Copies.StartCopies), undo: actionOf(Copies.RemoveCopies),
		},

		// Memory and clocks.
		{
			kind: MemoryLimit, on: onMemory, traits: mayExit,
			doc:    "limit the process to the given additional bytes of memory (default: none), so that it runs out of memory",
			params: []param{{name: "bytes", validate: atLeast[int64](0)}},
			apply:  actionOf(Machines.SetMemory), undo: actionOf(Machines.SetMemory),
		},
		{
			kind: Pause, on: onClock,
			doc:   "suspend the process while its connections stay open, like a long garbage collection pause",
			apply: actionOf(Pauses.Pause), undo: actionOf(Pauses.Continue),
		},
		{
			kind: ClockStep, on: onClock,
			doc:    "move the wall clock by step, which may be negative; timers are not affected",
			params: []param{{name: "step", need: required, validate: inRange(-Duration(stepMax), Duration(stepMax))}},
			apply:  actionOf(Machines.StepClocks), undo: actionOf(Machines.StepClocksBack),
		},
		{
			kind: ClockDrift, on: onClock,
			doc:    "run the wall clock and timers ppm parts per million too fast, or too slow if ppm is negative",
			params: []param{{name: "ppm", need: required, validate: inRange[int64](-500_000, 500_000)}},
			apply:  actionOf(Machines.SetDrift), undo: actionOf(Machines.SetDrift),
		},

		// Leaders.
		{
			kind: HandOver, on: onLeaders, traits: instant,
			doc:   "move the targets' leaderships to other replicas, by changing the preferred leaders and electing them",
			apply: actionOf(Leaderships.HandOver),
		},

		// Disks. A process that exits because of its disk is restarted.
		{
			kind: SlowDisk, on: onDisk, traits: gentle,
			doc:    "make every disk operation take factor times as long",
			params: []param{{name: "factor", need: required, validate: above(1.0, 10_000)}},
			apply:  actionOf(DiskSpeed.SetDiskSpeed), undo: actionOf(DiskSpeed.SetDiskSpeed),
		},
		{
			kind: StallDisk, on: onDisk,
			doc:   "block all disk operations until the fault ends",
			apply: actionOf(DiskSpeed.SetDiskSpeed), undo: actionOf(DiskSpeed.SetDiskSpeed),
		},
		{
			kind: DiskError, on: onDisk, traits: mayExit | discardsReplicas,
			doc:    "fail a fraction (share) of the calls of type op with EIO; the data of a failed sync is never written",
			params: []param{{name: "op", need: required, validate: oneOf(Ops...)}, {name: "share", need: required, validate: above(0.0, 1)}},
			apply:  actionOf(Disks.SetDisks), undo: actionOf(Disks.MendDisks),
		},
		{
			kind: FullDisk, on: onDisk, traits: mayExit,
			doc:    "leave the given bytes of free space (default: none), and fail further writes with ENOSPC",
			params: []param{{name: "bytes", validate: atLeast[int64](0)}},
			apply:  actionOf(Disks.FillDisks), undo: actionOf(Disks.MendDisks),
		},
		{
			kind: FailedDir, on: onDisk, traits: mayExit | discardsReplicas,
			doc: "fail every call on log directory number dir and its contents with EIO; when the fault ends, restart the process with the " +
				"directory intact",
			params: []param{{name: "dir", need: required, validate: directories(1)}},
			apply:  actionOf(Disks.SetDisks), undo: actionOf(Disks.MendDirectory),
		},
		{
			kind: FailedLog, on: onDisk, traits: mayExit | discardsReplicas,
			doc:   "fail every call on the directory of the node's largest log and its contents with EIO, as if that part of the disk were damaged",
			apply: actionOf(Disks.FailLog), undo: actionOf(Disks.MendLog),
		},
		{
			kind: CloggedDir, on: onDisk, traits: gentle,
			doc:    "block syncs of records in log directory number dir until the fault ends; smaller files are not affected",
			params: []param{{name: "dir", need: required, validate: directories(1)}},
			apply:  actionOf(Disks.SetDisks), undo: actionOf(Disks.SetDisks),
		},
		{
			kind: BitRot, on: onDisk, traits: mayExit | discardsReplicas,
			doc:    "corrupt a sector in a fraction (share) of the reads of logs and metadata files; the stored data stays intact",
			params: []param{{name: "share", need: required, validate: above(0.0, 1)}},
			apply:  actionOf(Disks.SetDisks), undo: actionOf(Disks.MendDisks),
		},
		{
			kind: Decay, on: onMedium, traits: instant, minNodes: 2,
			doc:   "flip bits in the targets' old segments on the storage medium, in different and overlapping places, but never in all copies of a batch",
			apply: actionOf(Media.Decay),
		},
		{
			kind: DecaySnapshot, on: onMedium, traits: instant, targets: singleNode,
			doc:   "flip a bit in the latest metadata snapshot of a running node, on the storage medium",
			apply: actionOf(Media.DecaySnapshot),
		},
		{
			kind: Misdirected, on: onDisk, traits: mayExit | losesSyncedData | hidesLoss,
			doc:    "silently redirect a fraction (share) of the writes to another block of the same file",
			params: []param{{name: "share", need: required, validate: above(0.0, 1)}},
			apply:  actionOf(Disks.SetDisks), undo: actionOf(Disks.MendDisks),
		},
		{
			kind: OldDisk, on: onDisk, traits: losesSyncedData | hidesLoss, minNodes: 4, targets: numberedNode,
			doc:   "take an image of the disk; when the fault ends, cut the machine's power and restart it from that image, unless the disk was swapped or wiped",
			apply: actionOf(Disks.TakeImage), undo: actionOf(Disks.RollBack),
		},
	}, slices.Concat(lastingKinds(), operatorKinds(), storeKinds())...)
}
