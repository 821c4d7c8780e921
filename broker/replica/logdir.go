package replica

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"odradek/broker/base/invariant"
	"odradek/broker/commitlog"
	"odradek/broker/env"
	"odradek/broker/env/room"
	"odradek/broker/env/sometimes"
	"odradek/broker/metadata"
	"odradek/broker/protocol/problem"
)

// LogDir is one of a node's data directories (log.dirs), typically on a separate disk.
type LogDir struct {
	Path string
	ID   metadata.UUID // generated when the directory was first used
	// Err is the reason why the directory can't be used, or nil.
	Err error
	// Returned is set if the directory is back after being missing when the node last registered.
	// If another directory has a log of the same partition, the other log is newer.
	Returned bool
	// Replaced is set if the directory is new, and another one had its path before.
	Replaced bool
	// Torn is set if the directory has logs that were not recovered after a power loss. They may have
	// holes even if ManagerConfig.Intact is set.
	Torn bool
	// Reserve is the directory's reserved disk space, which also reports when the disk is full. If
	// it is nil, the directory is never considered full.
	Reserve *room.Reserve
	// Vital is set for the directory with the metadata log, without which the node can't run.
	Vital bool
}

// logDir is an open data directory, with its checkpoints and background jobs. If its disk fails,
// its replicas are reported as lost (see losses.go) and stay offline until the node restarts. The
// other directories keep working.
type logDir struct {
	manager    *Manager
	path       string
	absolute   string // path, as clients see it
	id         metadata.UUID
	vital      bool
	returned   bool
	replaced   bool
	writesKept bool // no power loss can have left holes in its logs
	scanned    bool // its logs were listed at startup
	root       dirSyncer
	closedEnds map[partitionName]int64 // see closedEndsFile; read-only after startup
	scrubber   *scrubber
	// checkpoint stores the high watermarks, and cleanerCheckpoint how far the logs are compacted.
	checkpoint, cleanerCheckpoint *checkpointer
	// background paces the checkpoints, seals, deletions and scrubs of the directory's logs.
	background *commitlog.Background
	// unrecovered counts the logs of earlier processes that this one has not opened or deleted yet.
	unrecovered atomic.Int32
	// jobs opens, deletes and closes the directory's logs, num.recovery.threads.per.data.dir at a
	// time.
	jobs *jobs
	// failure is the reason why the directory can't be used, or nil.
	failure atomic.Pointer[error]
	// A cordoned directory gets new replicas only if no other directory is available.
	cordoned atomic.Bool
	probing  atomic.Bool // only one probe runs at a time, because they share a file
	// hosted is the number of partitions in this directory. It is guarded by Manager.mu. Recounting
	// for each new partition would make creating many partitions quadratic.
	hosted int
	// reserve reports whether the directory is full. If it is nil, the directory never is.
	reserve         *room.Reserve
	rejectedAppends atomic.Int64 // since the directory became full

	truncations truncations
}

func (m *Manager) openDir(cfg LogDir) (*logDir, error) {
	d := &logDir{manager: m, path: cfg.Path, absolute: env.AbsolutePath(m.cfg.Disk, cfg.Path), id: cfg.ID, vital: cfg.Vital, returned: cfg.Returned, replaced: cfg.Replaced, reserve: cfg.Reserve}
	d.writesKept = m.cfg.Intact && !cfg.Torn
	d.checkpoint = newCheckpointer(d, checkpointFile, appendHighWatermark)
	d.cleanerCheckpoint = newCheckpointer(d, cleanerFile, appendCleanOffsets)
	d.scrubber = &scrubber{dataDir: d, checkpoint: scrubCheckpoint{dataDir: d}}
	d.jobs = &jobs{limit: int(m.cfg.RecoveryThreads), spawn: m.spawn}
	d.background = commitlog.NewBackground()
	d.root = dirSyncer{disk: m.cfg.Disk, dir: d.path}
	err := cfg.Err
	if err == nil {
		err = d.prepare()
	}
	if err != nil && (d.vital || len(m.cfg.Dirs) == 1) {
		return nil, fmt.Errorf("data directory %s: %w", d.path, err)
	}
	if err != nil {
		m.cfg.Logger.Error("data directory failed: its replicas are offline", "dir", d.path, "error", err)
		d.failure.Store(&err)
	}
	return d, nil
}

// prepare creates the directory, loads its checkpoints and scans its entries.
func (d *logDir) prepare() error {
	m := d.manager
	if err := m.cfg.Disk.MkdirAll(d.path); err != nil {
		return err
	}
	if err := env.SyncParent(m.cfg.Disk, d.path); err != nil {
		return err
	}
	names, err := m.cfg.Disk.List(d.path)
	if err != nil {
		return err
	}
	m.findDiscarded(d, names)
	if err := commitlog.RemoveDeleted(m.cfg.Disk, d.path); err != nil {
		return fmt.Errorf("complete interrupted deletions of logs: %w", err)
	}
	if downgraded, err := d.checkpoint.load(); err != nil {
		// Without the file, every high watermark starts at the log start offset. That is slower,
		// but safe.
		m.cfg.Logger.Warn("high watermark checkpoint unusable", "dir", d.path, "error", err)
	} else if downgraded {
		if err := d.resetAfterDowngrade(names); err != nil {
			// A log that keeps outdated checksums is verified or fetched again.
			m.cfg.Logger.Warn("removing outdated checksums failed", "dir", d.path, "error", err)
		}
	}
	if err := d.loadClosedEnds(names); err != nil {
		m.cfg.Logger.Warn("checkpoint of the log ends unusable", "dir", d.path, "error", err)
	}
	if _, err := d.cleanerCheckpoint.load(); err != nil {
		// Without the file every compacted log is cleaned from its start.
		m.cfg.Logger.Warn("cleaner checkpoint unusable", "dir", d.path, "error", err)
	}
	for _, name := range names {
		if kind, _, _ := commitlog.ParseDirName(name); kind == commitlog.DirCurrent {
			m.found[name] = append(m.found[name], foundLog{dataDir: d})
		}
	}
	m.findAside(d, names)
	d.findTruncated(names)
	d.scanned = true
	return nil
}

func (d *logDir) failed() error {
	if err := d.failure.Load(); err != nil {
		return *err
	}
	return nil
}

// Cordon sets the cordoned directories by path (KIP-1066). They get new replicas only if no other
// directory is available.
func (m *Manager) Cordon(paths []string) {
	for _, d := range m.dirs {
		d.cordoned.Store(slices.Contains(paths, d.path))
	}
}

// isBetterThan reports whether a new replica should go to d rather than to other.
func (d *logDir) isBetterThan(other *logDir) bool {
	if cordoned := d.cordoned.Load(); cordoned != other.cordoned.Load() {
		return !cordoned
	}
	return d.hosted < other.hosted
}

// probeFile is written and removed to test whether a disk still accepts writes.
const probeFile = "probe"

// probe is called after an I/O error. It writes a test file to find out whether the whole disk has
// failed, and if so marks the directory as failed.
func (d *logDir) probe(cause error) {
	if d.failed() != nil || env.Passes(cause) || invariant.IsViolation(cause) || !d.probing.CompareAndSwap(false, true) {
		return
	}
	defer d.probing.Store(false)
	disk, name := d.manager.cfg.Disk, d.path+"/"+probeFile
	err := env.WriteFileAtomic(disk, name, []byte("probe"))
	if err == nil {
		err = disk.Remove(name)
	}
	if err != nil && !env.Passes(err) {
		d.fail(errors.Join(err, cause))
	}
}

// fail takes the directory and its replicas offline. If it holds the metadata log or was the last
// working directory, the node can't continue, and fail calls OnStorageFailure.
func (d *logDir) fail(cause error) {
	if !d.failure.CompareAndSwap(nil, &cause) {
		return
	}
	m := d.manager
	m.cfg.Logger.Error("data directory failed: taking its replicas offline", "dir", d.path, "error", cause)
	for _, p := range m.Partitions() {
		p.update(func() {
			if p.dataDir == d {
				p.fail(cause)
			}
		})
	}
	anyOnline := slices.ContainsFunc(m.dirs, func(other *logDir) bool { return other.failed() == nil })
	if !d.vital && anyOnline {
		sometimes.Reached(sometimes.DirectoryFailed)
		return
	}
	if m.cfg.OnStorageFailure != nil {
		m.cfg.OnStorageFailure(fmt.Errorf("data directory %s: %w", d.path, cause))
	}
}

// ReplicaSize describes a replica's log in a data directory.
type ReplicaSize struct {
	Topic string
	Index int32
	Bytes int64
	// OffsetLag is how far the log end offset is behind the high watermark. For a future log, it is
	// how far it is behind the current log.
	OffsetLag int64
	// Future is set if the replica is being moved to this directory.
	Future bool
}

// DirState describes a data directory for DescribeLogDirs.
type DirState struct {
	Path     string
	Failed   bool
	Cordoned bool          // it accepts no new replicas
	Replicas []ReplicaSize // sorted by name
	// TotalBytes and UsableBytes describe the directory's file system. They are -1 if unknown.
	TotalBytes, UsableBytes int64
	// Problems lists the problems of the directory and its replicas.
	Problems []problem.Problem
	// AbsolutePath differs from Path if log.dirs has a relative path.
	AbsolutePath string
}

// space returns the total and usable bytes of the directory's file system, or -1 and -1 if unknown.
func (d *logDir) space() (total, usable int64) {
	disk, ok := d.manager.cfg.Disk.(env.Spacer)
	if !ok || d.failed() != nil {
		return -1, -1
	}
	total, usable, err := disk.Space(d.path)
	if err != nil {
		d.probe(err)
		return -1, -1
	}
	return total, usable
}

// Dirs describes the data directories, in the order of log.dirs.
func (m *Manager) Dirs() []DirState {
	states := make([]DirState, len(m.dirs))
	indexOf, problems := make(map[*logDir]int), m.problemsByDir()
	for i, d := range m.dirs {
		states[i] = DirState{Path: d.path, AbsolutePath: d.absolute, Failed: d.failed() != nil, Cordoned: d.cordoned.Load(), Problems: problems[d]}
		states[i].TotalBytes, states[i].UsableBytes = d.space()
		indexOf[d] = i
	}
	for _, p := range m.sortedPartitions() {
		p.mu.Lock()
		if s := &states[indexOf[p.dataDir]]; p.life.Online() && !s.Failed {
			s.Replicas = append(s.Replicas, ReplicaSize{
				Topic: p.topic, Index: p.index, Bytes: p.log.Size(), OffsetLag: max(p.highWatermark-p.log.EndOffset(), 0),
			})
		}
		if f := p.mover.future; f != nil && f.log != nil && p.life.Online() {
			s := &states[indexOf[f.dataDir]]
			s.Replicas = append(s.Replicas, ReplicaSize{
				Topic: p.topic, Index: p.index, Bytes: f.log.Size(), OffsetLag: max(p.log.EndOffset()-f.log.EndOffset(), 0), Future: true,
			})
		}
		p.mu.Unlock()
	}
	return states
}
