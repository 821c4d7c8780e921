package chaos

import (
	"fmt"
	"slices"
)

// These interfaces are what faults can do to a cluster. A [Target] implements those that it can, and with them it supports the kinds whose rows name
// them ([Supports]). Each method is given the fault and the nodes that it hits.
//
// Methods that begin with Set bring a part of the cluster into the state that all faults in force ask for together. They are called when one of
// these begins and when it ends.
type (
	// Processes can be ended and started.
	Processes interface {
		Kill(Act) error  // as kill -9 does
		Stop(Act) error  // asks for a clean stop, and doesn't wait for it
		Start(Act) error // starts those that don't run
	}
	// Pauses stop a process for a while, as SIGSTOP and SIGCONT do.
	Pauses interface {
		Pause(Act) error
		Continue(Act) error
	}
	// Network is the links between nodes, and between nodes and clients, which can be cut and slowed.
	Network interface{ SetLinks(Act) error }
	// Leaderships can be handed over to other replicas, while every node runs.
	Leaderships interface{ HandOver(Act) error }
	// Connections can be reset, so that both ends notice.
	Connections interface{ ResetConnections(Act) error }
	// DiskSpeed can be lowered, down to nothing.
	DiskSpeed interface{ SetDiskSpeed(Act) error }

	// Sockets misbehave, which takes a simulated kernel.
	Sockets interface {
		SetSockets(Act) error
		LoseConnections(Act) error // neither end is told
		RestoreConnections(Act) error
	}
	// Machines can suffer what only simulated ones do when they are asked to.
	Machines interface {
		CutPower(Act) error
		Remount(Act) error        // kills the process, and the file system fails under it
		Arm(Act) error            // has the process, or the machine, end at one of the next calls
		Disarm(Act) error         // and starts those that ended; ErrNeverFired says which did not
		KillRepeatedly(Act) error // until the fault ends
		SetMemory(Act) error
		RunOlder(Act) error // restarts with the older build
		RunNewer(Act) error
		StepClocks(Act) error
		StepClocksBack(Act) error
		SetDrift(Act) error
	}
	// Disks are simulated ones.
	Disks interface {
		SetDisks(Act) error
		FillDisks(Act) error
		MendDisks(Act) error     // of faults for which a node may have given up a directory
		MendDirectory(Act) error // and restarts the nodes, which have given it up
		FailLog(Act) error       // of one partition, and no other
		MendLog(Act) error
		Wipe(Act) error // kills the process, as all of the following do
		Swap(Act) error // of two nodes
		SwapBack(Act) error
		PlantFiles(Act) error
		DeleteLog(Act) error
		FlipBit(Act) error
		Unmount(Act) error // a log directory
		Mount(Act) error
		TakeImage(Act) error // and leaves the process alone
		RollBack(Act) error
	}
	// Operators copy, delete and reconfigure nodes (recovery.go).
	Operators interface {
		BackUp(Act) error
		Restore(Act) error
		DeleteSegments(Act) error
		StartClone(Act) error
		RemoveClone(Act) error
		ReplaceHung(Act) error
		Readdress(Act) error
		ChangeLogDirs(Act) error
		LoseQuorum(Act) error // also schedules the recovery
	}
)

// A ProbeReporter is a [Target] whose brokers report the rare states that they reach ([Probes]). The owner of the target passes
// them on to [Runner.Reached]. Only simulated brokers report them.
type ProbeReporter interface{ ReportsProbes() }

// An action is a method of one of these interfaces.
type action struct {
	possible func(target any) bool
	do       func(target any, act Act) error
}

func by[T any](method func(T, Act) error) action {
	return action{
		possible: func(target any) bool { _, ok := target.(T); return ok },
		do:       func(target any, act Act) error { return method(target.(T), act) },
	}
}

// Supports says whether a target implements what a kind of fault takes.
func Supports(target any, kind Kind) bool {
	r := kind.row()
	return r != nil && r.apply.possible(target) && (kind.has(instant) || r.undo.possible(target))
}

// KindsOf lists the kinds that a target supports.
func KindsOf(target any) []Kind {
	return slices.DeleteFunc(Kinds(), func(k Kind) bool { return !Supports(target, k) })
}

// Apply begins a fault on a target, as the table of kinds says. The error wraps ErrUnsupported if the kind is unknown,
// or the target doesn't support it.
func Apply(target any, act Act) error {
	if !Supports(target, act.Fault.Kind) {
		return fmt.Errorf("%w: %s", ErrUnsupported, act.Fault.Kind)
	}
	return act.Fault.Kind.row().apply.do(target, act)
}

// Undo ends it. Errors are those of Apply and, of an armed crash, ErrNeverFired.
func Undo(target any, act Act) error {
	if !Supports(target, act.Fault.Kind) || act.Fault.Kind.has(instant) {
		return fmt.Errorf("%w the end of %s", ErrUnsupported, act.Fault.Kind)
	}
	return act.Fault.Kind.row().undo.do(target, act)
}
