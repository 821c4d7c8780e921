package host

import (
	"io"

	"odradek/sim/clock"
	"odradek/sim/trace"
)

// Disk calls that WASI lacks.

// bootID(buffer, size, &length) returns an ID that changes whenever the machine boots.
func bootID(p *process, s []uint64) errno {
	return p.putText(s[0], s[1], s[2], p.node.disk.BootID())
}

// mountID(buffer, size, &length) returns an ID that changes whenever the file system is mounted.
func mountID(p *process, s []uint64) errno {
	return p.putText(s[0], s[1], s[2], p.node.disk.MountID())
}

// lock(fd) locks an open file until it is closed, or fails with EAGAIN.
func lock(p *process, s []uint64) errno {
	p.args.a = s[0]
	d, e := p.regular(s[0])
	if e != errOK {
		return e
	}
	return toErrno(d.file.Lock())
}

// readAt(fd, buffer, size, offset, &length, &waitNs) is like fd_pread, but leaves the wait for a cache
// miss to the guest, so that its other goroutines can run meanwhile.
func readAt(p *process, s []uint64) errno {
	d, e := p.regular(s[0])
	if e != errOK {
		return e
	}
	buffer, ok := p.bytes(s[1], s[2])
	if !ok {
		return errFault
	}
	n, err := d.file.ReadAt(buffer, int64(s[3]))
	p.args.c = trace.Sum(buffer[:n])
	e = p.put64(s[5], uint64(d.file.Load(int64(s[3]), n)))
	if err != nil && err != io.EOF {
		e = toErrno(err)
	}
	return p.transfer(s[0], s[4], n, e, true)
}

// startWriteback(fd, offset, length) adds a part of a file to the disk's queue, and does not wait.
func startWriteback(p *process, s []uint64) errno {
	p.args = callArgs{s[0], s[1], s[2]}
	d, e := p.regular(s[0])
	if e == errOK {
		d.file.StartWriteback(p.sim.queue.Now(), int64(s[1]), int64(s[2]))
	}
	return e
}

// syncStart(fd, &op) starts a sync that, unlike fd_sync, does not block the guest's other
// goroutines. It stores a descriptor in op that becomes readable when the sync is complete;
// sync_finish then returns the result. If the sync completes immediately, syncStart returns its
// result and sets op to 0.
func syncStart(p *process, s []uint64) errno {
	p.args.a = s[0]
	d := p.fd(s[0])
	if d == nil {
		return errBadFD
	}
	if d.file == nil {
		return errInvalid
	}
	if p.node.disk.Faults().Hung {
		return errAgain
	}
	sync := d.file.BeginSync(p.sim.queue.Now())
	if sync.Took <= p.sim.config.BlockAfter {
		p.sim.queue.Spend(sync.Took)
		if e := p.put32(s[1], 0); e != errOK {
			return e
		}
		return toErrno(sync.Complete())
	}
	op := &descriptor{kind: kindSync, flags: flagNonblock, sync: sync}
	op.done = clock.NewEvent(func() {
		op.done = nil
		op.result = toErrno(sync.Complete())
		p.notify(op)
	})
	p.sim.queue.Arm(op.done, p.sim.queue.Now().Add(sync.Took))
	fd := p.add(op)
	p.args.b = uint64(fd)
	return p.put32(s[1], fd)
}

// syncFinish(op) returns the result of a sync, or EAGAIN while it is in progress.
func syncFinish(p *process, s []uint64) errno {
	p.args.a = s[0]
	op := p.fd(s[0])
	switch {
	case op == nil:
		return errBadFD
	case op.kind != kindSync:
		return errInvalid
	case op.done != nil:
		return errAgain
	}
	return op.result
}
