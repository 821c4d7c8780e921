package host

import (
	"odradek/sim/clock"
	"odradek/sim/disksim"
	"odradek/sim/netsim"
)

// kind is the kind of a descriptor.
type kind uint8

const (
	kindStdin kind = iota
	kindStdout
	kindStderr
	kindFile
	kindDir
	kindConn
	kindListener
	kindSync // a sync in progress; readable when it is complete
	kindSignals
)

// WASI file types.
const (
	typeUnknown   = 0
	typeCharacter = 2
	typeDirectory = 3
	typeRegular   = 4
	typeStream    = 6
)

// WASI descriptor flags.
const (
	flagAppend   = 1
	flagDataSync = 2
	flagNonblock = 4
	flagSync     = 16
)

// descriptor is the object behind a guest's file descriptor.
type descriptor struct {
	kind  kind
	flags uint16

	file    *disksim.File // an open file or directory
	path    string        // of a directory
	pos     int64
	entries []disksim.Entry // of a directory that is being read

	conn     *netsim.Conn
	listener *netsim.Listener

	sync   *disksim.Sync
	done   *clock.Event // the completion of the sync
	result errno

	eof     bool   // stdin was closed
	pending []byte // unread input of stdin, or unread signals

	wants interest // what the guest waits for while it is parked
}

// interest is what a poll waits for.
type interest uint8

const (
	wantRead interest = 1 << iota
	wantWrite
)

func (d *descriptor) fileType() uint8 {
	switch d.kind {
	case kindFile:
		return typeRegular
	case kindDir:
		return typeDirectory
	case kindConn, kindListener:
		return typeStream
	case kindSync:
		return typeUnknown
	}
	return typeCharacter
}

// ready returns the operations among wants that would not block.
func (d *descriptor) ready(wants interest) interest {
	switch d.kind {
	case kindConn:
		var r interest
		if wants&wantRead != 0 && d.conn.Readable() {
			r |= wantRead
		}
		if wants&wantWrite != 0 && d.conn.Writable() {
			r |= wantWrite
		}
		return r
	case kindListener:
		if wants&wantRead != 0 && d.listener.Ready() {
			return wantRead
		}
		return 0
	case kindSync:
		if d.done == nil {
			return wants
		}
		return 0
	case kindStdin, kindSignals:
		if d.eof || len(d.pending) > 0 {
			return wants
		}
		return 0
	}
	return wants
}

// close releases the descriptor's resources.
func (d *descriptor) close(p *process) {
	switch d.kind {
	case kindConn:
		d.conn.Close()
	case kindListener:
		d.listener.Close()
	case kindFile, kindDir:
		if d.file != nil {
			d.file.Close()
		}
	case kindSync:
		if d.done != nil {
			p.sim.queue.Cancel(d.done)
		}
	}
}

// add gives a descriptor the lowest free number.
func (p *process) add(d *descriptor) uint32 {
	for fd := firstFree; fd < len(p.fds); fd++ {
		if p.fds[fd] == nil {
			p.fds[fd] = d
			return uint32(fd)
		}
	}
	p.fds = append(p.fds, d)
	return uint32(len(p.fds) - 1)
}

// firstFree is the first descriptor number after the standard streams and the root directory.
const firstFree = 4

func (p *process) fd(number uint64) *descriptor {
	if number >= uint64(len(p.fds)) {
		return nil
	}
	return p.fds[number]
}

func fdClose(p *process, s []uint64) errno {
	p.args.a = s[0]
	d := p.fd(s[0])
	if d == nil || s[0] < firstFree {
		return errBadFD
	}
	d.close(p)
	p.fds[s[0]] = nil
	return errOK
}
