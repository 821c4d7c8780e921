package host

import (
	"context"
	"slices"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"

	"odradek/sim/trace"
)

// The modules that a guest imports: the system interface of Go's wasip1 port, and our extensions.
const (
	wasiModule      = "wasi_snapshot_preview1"
	extensionModule = "odradek"
)

// call is a host function. params has a letter for each parameter: i for 32 bits, I for 64.
type call struct {
	module, name, params string
	set                  func(p *process, s []uint64) CallSet
	run                  func(p *process, s []uint64) errno
}

// calls lists every host function. A trace.Op is an index into it, and is part of the hash, so new
// functions are added at the end.
var calls = []call{
	{wasiModule, "args_get", "ii", nil, argsGet},
	{wasiModule, "args_sizes_get", "ii", nil, argsSizesGet},
	{wasiModule, "environ_get", "ii", nil, environGet},
	{wasiModule, "environ_sizes_get", "ii", nil, environSizesGet},
	{wasiModule, "random_get", "ii", nil, randomGet},
	{wasiModule, "sched_yield", "", nil, schedYield},
	{wasiModule, "proc_exit", "i", nil, procExit},
	{wasiModule, "poll_oneoff", "iiii", nil, pollOneoff},
	{wasiModule, "fd_close", "i", nil, fdClose},
	{wasiModule, "fd_fdstat_get", "ii", nil, fdFdstatGet},
	{wasiModule, "fd_fdstat_set_flags", "ii", nil, fdFdstatSetFlags},
	{wasiModule, "fd_filestat_get", "ii", nil, fdFilestatGet},
	{wasiModule, "fd_filestat_set_size", "iI", always(Truncates), fdFilestatSetSize},
	{wasiModule, "fd_pread", "iiiIi", always(Reads), fdPread},
	{wasiModule, "fd_prestat_dir_name", "iii", nil, fdPrestatDirName},
	{wasiModule, "fd_prestat_get", "ii", nil, fdPrestatGet},
	{wasiModule, "fd_pwrite", "iiiIi", always(Writes), fdPwrite},
	{wasiModule, "fd_read", "iiii", ofStream(Receives, Reads), fdRead},
	{wasiModule, "fd_readdir", "iiiIi", nil, fdReaddir},
	{wasiModule, "fd_seek", "iIii", nil, fdSeek},
	{wasiModule, "fd_sync", "i", ofDirectory(SyncDirs, Syncs), fdSync},
	{wasiModule, "fd_write", "iiii", ofStream(Sends, Writes), fdWrite},
	{wasiModule, "path_create_directory", "iii", always(Creates), pathCreateDirectory},
	{wasiModule, "path_filestat_get", "iiiii", nil, pathFilestatGet},
	{wasiModule, "path_filestat_set_times", "iiiiIIi", nil, pathFilestatSetTimes},
	{wasiModule, "path_link", "iiiiiii", nil, pathLink},
	{wasiModule, "path_open", "iiiiiIIii", opening, pathOpen},
	{wasiModule, "path_readlink", "iiiiii", nil, pathReadlink},
	{wasiModule, "path_remove_directory", "iii", always(Removes), pathRemoveDirectory},
	{wasiModule, "path_rename", "iiiiii", always(Renames), pathRename},
	{wasiModule, "path_symlink", "iiiii", nil, pathSymlink},
	{wasiModule, "path_unlink_file", "iii", always(Removes), pathUnlinkFile},
	{wasiModule, "sock_accept", "iii", nil, sockAccept},
	{wasiModule, "sock_shutdown", "ii", nil, sockShutdown},
	{extensionModule, "dial", "iii", always(Dials), dial},
	{extensionModule, "dial_status", "i", nil, dialStatus},
	{extensionModule, "listen", "iii", nil, listen},
	{extensionModule, "address", "iiiii", nil, address},
	{extensionModule, "boot_id", "iii", nil, bootID},
	{extensionModule, "mount_id", "iii", nil, mountID},
	{extensionModule, "lock", "i", nil, lock},
	{extensionModule, "sync_start", "ii", ofDirectory(SyncDirs, Syncs), syncStart},
	{extensionModule, "sync_finish", "i", nil, syncFinish},
	{wasiModule, clockCall, "iIi", nil, nil}, // clockTimeGet has its own fast path
	{extensionModule, "resolve", "iiiii", nil, resolve},
	{extensionModule, "signals", "i", nil, signals},
	{extensionModule, "name_server", "i", nil, nameServer},
	{extensionModule, "read_at", "iiiIii", always(Reads), readAt},
	{extensionModule, "start_writeback", "iII", nil, startWriteback},
}

func opNames() []string {
	names := make([]string, len(calls))
	for i, c := range calls {
		names[i] = c.name
	}
	return names
}

const clockCall = "clock_time_get"

var opClock = trace.Op(slices.Index(opNames(), clockCall))

// linkKernel registers the host functions with a runtime.
func linkKernel(ctx context.Context, runtime wazero.Runtime) error {
	wasi, own := runtime.NewHostModuleBuilder(wasiModule), runtime.NewHostModuleBuilder(extensionModule)
	for i, c := range calls {
		builder, results := wasi, []api.ValueType{api.ValueTypeI32}
		if c.module == extensionModule {
			builder = own
		}
		if c.name == "proc_exit" {
			results = nil
		}
		run := api.GoFunc(clockTimeGet)
		if c.name != clockCall {
			run = wrapCall(trace.Op(i), &c)
		}
		builder.NewFunctionBuilder().WithGoFunction(run, valueTypes(c.params), results).Export(c.name)
	}
	if _, err := wasi.Instantiate(ctx); err != nil {
		return err
	}
	_, err := own.Instantiate(ctx)
	return err
}

func valueTypes(params string) []api.ValueType {
	types := make([]api.ValueType, len(params))
	for i := range types {
		types[i] = api.ValueTypeI64
		if params[i] == 'i' {
			types[i] = api.ValueTypeI32
		}
	}
	return types
}

// wrapCall returns the host function for c, with the steps that all host calls share. It clears the
// upper halves of 32-bit parameters, which are garbage on wazero's stack. It advances virtual time
// by the cost of the call, and records the call in the trace. It also kills the process if a Trap
// fires or a kill is pending.
func wrapCall(op trace.Op, c *call) api.GoFunc {
	var short [9]bool
	for i := range len(c.params) {
		short[i] = c.params[i] == 'i'
	}
	count := len(c.params)
	return func(ctx context.Context, stack []uint64) {
		p := ctx.(*process)
		for i := range count {
			if short[i] {
				stack[i] = uint64(uint32(stack[i]))
			}
		}
		p.sim.queue.Spend(p.sim.config.CallCost)
		p.calls++
		p.params = stack[:count]
		p.checkLimits()
		if len(p.node.traps) > 0 {
			p.fireTraps(c, stack)
		}
		p.args = callArgs{}
		result := c.run(p, stack)
		p.sim.trace.Call(int64(p.sim.queue.Now()), p.node.index, op, p.args.a, p.args.b, p.args.c, uint64(result))
		if p.endAfter != Alive && p.reason == Alive {
			p.reason = p.endAfter
		}
		if p.reason != Alive {
			panic(errEnded)
		}
		if p.interrupted {
			p.interrupted = false
			p.sleep(0)
		}
		stack[0] = uint64(result)
	}
}

// comment adds an explanation of the call to the trace's text.
func (p *process) comment(what, text string) {
	p.sim.trace.Comment(int64(p.sim.queue.Now()), p.node.index, what, text)
}

// bytes returns a slice of the guest's memory, or false if it is out of bounds.
func (p *process) bytes(ptr, length uint64) ([]byte, bool) {
	return p.mem.Read(uint32(ptr), uint32(length))
}

// text returns a string from the guest's memory.
func (p *process) text(ptr, length uint64) (string, bool) {
	if length > maxPath {
		return "", false
	}
	b, ok := p.bytes(ptr, length)
	return string(b), ok
}

// maxPath limits the length of paths and addresses, like PATH_MAX.
const maxPath = 4096

func (p *process) put32(ptr uint64, v uint32) errno {
	if !p.mem.WriteUint32Le(uint32(ptr), v) {
		return errFault
	}
	return errOK
}

func (p *process) put64(ptr uint64, v uint64) errno {
	if !p.mem.WriteUint64Le(uint32(ptr), v) {
		return errFault
	}
	return errOK
}
