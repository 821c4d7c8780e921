package chaos

import "time"

// The kinds of fault. Bytes inside a live TCP stream are never dropped, repeated or reordered by any of them: a cut link
// holds what is sent and delivers it when the cut ends, unless the connection gives up before.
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

// Points lists the values of point, a parameter of crash-at-point and power-loss-at-point: the disk calls between which a store can be torn.
var Points = []string{"create", "remove", "rename", "sync", "sync-dir", "truncate", "write"}

// kinds has a row for each kind. A row is all that there is to say of a kind: what it does to a cluster and how that is undone, in terms of the
// interfaces in actions.go, its parameters and their ranges, what it costs a node, and how plans draw it. The simulator, the harness for real
// processes, validation and the drawing of plans go by it.
//
// The order is that of the documentation; no plan depends on it.
func kinds() []row {
	return append([]row{
		// The network.
		{
			kind: Isolate, on: onLinks, traits: cutsLinks | mayStay, reach: touching,
			doc:    "cut the targets off from every other node, and with clients=true from clients",
			params: []param{{name: "clients"}},
			apply:  by(Network.SetLinks), undo: by(Network.SetLinks),
			draw: func(d *drawer) (Selector, Params) { return d.victim(), Params{Clients: d.coin()} },
		},
		{
			kind: Split, on: onLinks, traits: cutsLinks, minNodes: 2, reach: crossing,
			doc:    "cut the links between the targets and the other nodes; with clients=true, clients lose the targets",
			params: []param{{name: "clients"}},
			apply:  by(Network.SetLinks), undo: by(Network.SetLinks),
			draw: (*drawer).side,
		},
		{
			kind: OneWay, on: onLinks, traits: cutsLinks, reach: directed,
			doc:    "hold back what goes to the targets (direction=in) or comes from them (direction=out); the other direction is open",
			params: []param{{name: "clients"}, {name: "direction", need: always, values: oneOf("in", "out")}},
			apply:  by(Network.SetLinks), undo: by(Network.SetLinks),
			draw: func(d *drawer) (Selector, Params) {
				direction := "in"
				if d.coin() {
					direction = "out"
				}
				return d.victim(), Params{Direction: direction, Clients: d.coin()}
			},
		},
		{
			kind: Bridge, on: onLinks, traits: cutsLinks, minNodes: 3, targets: singleNode, reach: betweenHalves,
			doc:   "leave only the target connected to everybody; the other nodes form two halves, by number, that are cut off from each other",
			apply: by(Network.SetLinks), undo: by(Network.SetLinks),
			draw: func(d *drawer) (Selector, Params) { return d.victim(), Params{} },
		},
		{
			kind: Ring, on: onLinks, traits: cutsLinks, minNodes: 4, targets: everyNode, reach: acrossRing,
			doc:   "connect each node only to its neighbours by number, which with itself are a majority; no two nodes see the same majority",
			apply: by(Network.SetLinks), undo: by(Network.SetLinks),
			draw: func(*drawer) (Selector, Params) { return Everyone, Params{} },
		},
		{
			kind: Reset, on: onLinks, traits: instant | gentle, reach: touching,
			doc:    "reset every connection of the targets to other nodes, and with clients=true to clients",
			params: []param{{name: "clients"}},
			apply:  by(Connections.ResetConnections),
			draw:   func(d *drawer) (Selector, Params) { return d.victimOrAll(), Params{Clients: d.coin()} },
		},
		{
			kind: SlowLink, on: onLinks, reach: touching,
			doc: "give the targets' links a delay, a bandwidth, or both",
			params: []param{
				{name: "clients"}, {name: "delay", need: either, values: delays(time.Minute)},
				{name: "bytes_per_second", need: either, values: atLeast[int64](1 << 10)},
			},
			apply: by(Network.SetLinks), undo: by(Network.SetLinks),
			draw: (*drawer).slowness,
		},
		{
			kind: LoseConns, on: onLinks, reach: touching,
			doc:    "lose what is sent on the targets' open connections to other nodes, without telling either end; new connections work",
			params: []param{{name: "clients"}},
			apply:  by(Sockets.LoseConnections), undo: by(Sockets.RestoreConnections),
			draw: func(d *drawer) (Selector, Params) { return d.victimOrAll(), Params{Clients: d.coin()} },
		},
		{
			kind: NoConnects, on: onLinks, traits: gentle,
			doc:    "leave connects to the targets without an answer, or refuse them with refuse=true; open connections stay",
			params: []param{{name: "refuse"}},
			apply:  by(Sockets.SetSockets), undo: by(Sockets.SetSockets),
			draw: func(d *drawer) (Selector, Params) { return d.victim(), Params{Refuse: d.coin()} },
		},
		{
			kind: ShortIO, on: onLinks, traits: gentle,
			doc:    "have a share of the reads and writes of the targets' sockets move only a part of the bytes that they could",
			params: []param{{name: "share", need: always, values: above(0.0, 1)}},
			apply:  by(Sockets.SetSockets), undo: by(Sockets.SetSockets),
			draw: func(d *drawer) (Selector, Params) { return d.victimOrAll(), Params{Share: d.share(0, 5)} },
		},

		// Processes. Each is started again after for.
		{
			kind: Crash, on: onProcess, traits: mayStay | whileForming,
			doc:   "kill the process, as kill -9 does; what it wrote stays in the page cache",
			apply: by(Processes.Kill), undo: by(Processes.Start),
			draw: func(d *drawer) (Selector, Params) { return d.victim(), Params{} },
		},
		{
			kind: CrashAtCall, on: onProcess, traits: armed | whileForming,
			doc:    "kill the process at its call-th host call from now on, before the call takes effect",
			params: []param{{name: "call", need: always, values: from[int64](1, 1<<40)}},
			apply:  by(Machines.Arm), undo: by(Machines.Disarm),
			draw: func(d *drawer) (Selector, Params) {
				return d.victim(), Params{Call: 1 + d.r.Int64N(1<<between(d.r, 4, 14))}
			},
		},
		{
			kind: CrashAtPoint, on: onProcess, traits: armed | whileForming,
			doc:    "kill the process at the nth (default first) disk call of the named kind from now on",
			params: []param{{name: "point", need: always, values: oneOf(Points...)}, {name: "nth", values: from[int64](1, 1<<40)}},
			apply:  by(Machines.Arm), undo: by(Machines.Disarm),
			draw: (*drawer).point,
		},
		{
			kind: PowerLoss, on: onProcess, traits: losesUnsynced,
			doc:   "take the machine's power: its disk forgets what was not synced, blocks and directory entries",
			apply: by(Machines.CutPower), undo: by(Processes.Start),
			draw: func(d *drawer) (Selector, Params) { return d.powerVictim(), Params{} },
		},
		{
			kind: PowerAtPoint, on: onProcess, traits: armed | losesUnsynced,
			doc:    "as crash-at-point, but the machine loses its power there: between a write and its sync, or a rename and the directory's sync",
			params: []param{{name: "point", need: always, values: oneOf(Points...)}, {name: "nth", values: from[int64](1, 1<<40)}},
			apply:  by(Machines.Arm), undo: by(Machines.Disarm),
			draw: (*drawer).point,
		},
		{
			kind: Stop, on: onProcess, traits: clean,
			doc:   "stop the process cleanly, as SIGTERM does",
			apply: by(Processes.Stop), undo: by(Processes.Start),
		},
		{
			kind: LateStart, on: onProcess, traits: clean | fromStart, targets: laterNode,
			doc:   "from the beginning of the run, keep the node from starting, so that it joins a cluster that has topics; voters can't be late",
			apply: by(Processes.Kill), undo: by(Processes.Start),
		},
		{
			kind: CrashLoop, on: onProcess, traits: runsOn,
			doc:    "kill the process each time that it has run for every, and start it again at once",
			params: []param{{name: "every", need: always, values: above(0, Duration(time.Minute))}},
			apply:  by(Machines.KillRepeatedly), undo: by(Processes.Start),
			draw: func(d *drawer) (Selector, Params) { return d.victim(), Params{Every: millis(between(d.r, 50, 3000))} },
		},
		{
			kind: OldVersion, on: onProcess, traits: clean | runsOn,
			doc:   "stop the process cleanly and start the older build that the run was given; after for, upgrade it in the same way",
			apply: by(Machines.RunOlder), undo: by(Machines.RunNewer),
			draw: func(d *drawer) (Selector, Params) { return d.victimOrAll(), Params{} },
		},
		{
			kind: WipeDisk, on: onProcess, traits: losesSynced, minNodes: 3, targets: numberedNode,
			doc:   "kill the process and replace its disk by an empty one",
			apply: by(Disks.Wipe), undo: by(Processes.Start),
			draw: func(d *drawer) (Selector, Params) { return Node(d.lost), Params{} },
		},
		{
			kind: SwapDisks, on: onProcess, traits: mayEnd, minNodes: 2, targets: numberedPair,
			doc:   "kill two processes and start them with each other's disks, which they must refuse; after for, each has its own again",
			apply: by(Disks.Swap), undo: by(Disks.SwapBack),
			draw: (*drawer).pair,
		},
		{
			kind: Remount, on: onProcess, traits: losesUnsynced,
			doc:   "kill the process while its file system fails: what was not synced is forgotten, though the machine keeps running",
			apply: by(Machines.Remount), undo: by(Processes.Start),
		},
		{
			kind: ForeignFiles, on: onProcess,
			doc:   "kill the process and put a folder, a file and a log into its log directories that are not the broker's and have to stay, and folders with the names of partitions",
			apply: by(Disks.PlantFiles), undo: by(Processes.Start),
		},
		{
			kind: LostLog, on: onProcess, traits: losesSynced,
			doc:   "kill the process and delete the directory of its largest log",
			apply: by(Disks.DeleteLog), undo: by(Processes.Start),
		},
		{
			kind: FlippedBit, on: onProcess, traits: losesSynced,
			doc:   "kill the process and flip a bit in the last record of its largest log, on the medium itself",
			apply: by(Disks.FlipBit), undo: by(Processes.Start),
		},
		{
			kind: MissingDir, on: onProcess, traits: losesSynced | runsOn,
			doc: "restart the process with an empty log directory of number dir, as if that were not mounted; after for, restart it with the " +
				"directory as it was",
			params: []param{{name: "dir", need: always, values: directories(2)}},
			apply:  by(Disks.Unmount), undo: by(Disks.Mount),
		},

		// Memory and clocks.
		{
			kind: MemoryLimit, on: onMemory, traits: mayEnd,
			doc:    "allow the process only so many more bytes of memory (default none); it dies of a lack of memory",
			params: []param{{name: "bytes", values: atLeast[int64](0)}},
			apply:  by(Machines.SetMemory), undo: by(Machines.SetMemory),
			draw: func(d *drawer) (Selector, Params) { return d.victim(), Params{Bytes: int64(between(d.r, 0, 8)) << 20} },
		},
		{
			kind: Pause, on: onClock,
			doc:   "suspend the process while its connections stay open, as a long garbage collection does",
			apply: by(Pauses.Pause), undo: by(Pauses.Continue),
			draw: func(d *drawer) (Selector, Params) { return d.victim(), Params{} },
		},
		{
			kind: ClockStep, on: onClock,
			doc:    "set the calendar ahead by step, or back when that is negative; timers are not affected",
			params: []param{{name: "step", need: always, values: from(-Duration(stepMax), Duration(stepMax))}},
			apply:  by(Machines.StepClocks), undo: by(Machines.StepClocksBack),
			draw: (*drawer).step,
		},
		{
			kind: ClockDrift, on: onClock,
			doc:    "run calendar and timers ppm millionths too fast, or too slow when that is negative",
			params: []param{{name: "ppm", need: always, values: from[int64](-500_000, 500_000)}},
			apply:  by(Machines.SetDrift), undo: by(Machines.SetDrift),
			draw: func(d *drawer) (Selector, Params) {
				return d.victim(), Params{PPM: d.sign() * int64(1) << between(d.r, 6, 18)}
			},
		},

		// Leaders.
		{
			kind: HandOver, on: onLeaders, traits: instant,
			doc:   "have other replicas lead what the targets lead, as an operator does who changes the preferred leaders and has them elected",
			apply: by(Leaderships.HandOver),
			draw:  func(d *drawer) (Selector, Params) { return d.victim(), Params{} },
		},

		// Disks. A process that ends because of its disk is started again.
		{
			kind: SlowDisk, on: onDisk, traits: gentle,
			doc:    "make every disk operation take factor times as long",
			params: []param{{name: "factor", need: always, values: above(1.0, 10_000)}},
			apply:  by(DiskSpeed.SetDiskSpeed), undo: by(DiskSpeed.SetDiskSpeed),
			draw: func(d *drawer) (Selector, Params) {
				return d.victimOrAll(), Params{Factor: float64(between(d.r, 2, 100))}
			},
		},
		{
			kind: StallDisk, on: onDisk,
			doc:   "let no disk operation end before the fault does",
			apply: by(DiskSpeed.SetDiskSpeed), undo: by(DiskSpeed.SetDiskSpeed),
			draw: func(d *drawer) (Selector, Params) { return d.victim(), Params{} },
		},
		{
			kind: DiskError, on: onDisk, traits: mayEnd | givesUpCopies,
			doc:    "fail a share of the calls of op with EIO; what a failed sync had to write is never written",
			params: []param{{name: "op", need: always, values: oneOf(Ops...)}, {name: "share", need: always, values: above(0.0, 1)}},
			apply:  by(Disks.SetDisks), undo: by(Disks.MendDisks),
			draw: func(d *drawer) (Selector, Params) {
				return d.victim(), Params{Op: Ops[d.r.IntN(len(Ops))], Share: d.share(1, 6)}
			},
		},
		{
			kind: FullDisk, on: onDisk, traits: mayEnd,
			doc:    "leave room for so many more bytes (default none), and fail further writes with ENOSPC",
			params: []param{{name: "bytes", values: atLeast[int64](0)}},
			apply:  by(Disks.FillDisks), undo: by(Disks.MendDisks),
			draw: func(d *drawer) (Selector, Params) {
				return d.victimOrAll(), Params{Bytes: int64(between(d.r, 0, 16)) << 12}
			},
		},
		{
			kind: FailedDir, on: onDisk, traits: mayEnd | givesUpCopies,
			doc: "fail every call for the log directory of number dir, and for what is in it, with EIO; after for, the process is restarted and has the " +
				"directory as it was",
			params: []param{{name: "dir", need: always, values: directories(1)}},
			apply:  by(Disks.SetDisks), undo: by(Disks.MendDirectory),
			draw: (*drawer).directory,
		},
		{
			kind: FailedLog, on: onDisk, traits: mayEnd | givesUpCopies,
			doc:   "fail every call for the directory of the node's largest log, and for what is in it, with EIO, as if its part of the disk were damaged",
			apply: by(Disks.FailLog), undo: by(Disks.MendLog),
			draw: func(d *drawer) (Selector, Params) { return d.victim(), Params{} },
		},
		{
			kind: CloggedDir, on: onDisk, traits: gentle,
			doc:    "let no sync of records in the log directory of number dir end before the fault does; smaller files are not affected",
			params: []param{{name: "dir", need: always, values: directories(1)}},
			apply:  by(Disks.SetDisks), undo: by(Disks.SetDisks),
		},
		{
			kind: BitRot, on: onDisk, traits: mayEnd | givesUpCopies,
			doc:    "garble a sector in a share of the reads of logs and of metadata files; the medium itself is intact",
			params: []param{{name: "share", need: always, values: above(0.0, 1)}},
			apply:  by(Disks.SetDisks), undo: by(Disks.MendDisks),
			draw: func(d *drawer) (Selector, Params) { return d.victim(), Params{Share: d.share(3, 11)} },
		},
		{
			kind: Decay, on: onMedium, traits: instant, minNodes: 2,
			doc:   "flip bits in old segments of the targets on the medium itself, in different and overlapping places, but never in all copies of a batch",
			apply: by(Media.Decay),
		},
		{
			kind: Misdirected, on: onDisk, traits: mayEnd | losesSynced | hidesLoss,
			doc:    "put a share of the writes into another block of their file, without an error",
			params: []param{{name: "share", need: always, values: above(0.0, 1)}},
			apply:  by(Disks.SetDisks), undo: by(Disks.MendDisks),
		},
		{
			kind: OldDisk, on: onDisk, traits: losesSynced | hidesLoss, minNodes: 4, targets: numberedNode,
			doc:   "take an image of the disk; after for, take the machine's power and bring it back with that image",
			apply: by(Disks.TakeImage), undo: by(Disks.RollBack),
			draw: func(d *drawer) (Selector, Params) { return Node(max(d.lost, voters+1)), Params{} },
		},
	}, operatorKinds()...)
}
