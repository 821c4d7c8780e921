package commitlog

import (
	"log/slog"

	"odradek/broker/config"
	"odradek/broker/record"
)

// Config holds the topic settings that apply to a log. SetConfig replaces it atomically at run
// time.
type Config struct {
	SegmentBytes                int64 // maximum size of a segment
	SegmentMs                   int64 // maximum time span of a segment's records
	SegmentJitterMs             int64 // maximum random time subtracted from SegmentMs
	Preallocate                 bool  // create segment files at their full size
	IndexBytesMax               int64 // a full offset index rolls the segment
	IndexIntervalBytes          int64 // log bytes per index entry
	MaxMessageBytes             int64 // maximum size of a stored batch
	MaxDecompressedMessageBytes int64 // maximum length of a record in a compressed batch, or 0
	FlushMessages               int64 // applied by the caller, who calls Sync
	FlushMs                     int64 // likewise
	MessageTimestampType        record.TimestampType
	MessageTimestampBeforeMaxMs int64
	MessageTimestampAfterMaxMs  int64
	ProducerIDExpirationMs      int64
	ProducerIDCheckMs           int64              // between checks for expired producers; 0 means the default
	FileDeleteDelayMs           int64              // for the files of segments that retention deletes
	VerifyTransactions          bool               // see Guard
	TrustProducers              bool               // trust batch headers where possible
	Compacted                   bool               // produced records must have keys
	Convert                     bool               // recompress other codecs with Compression
	Compression                 record.Compression // codec and level
}

// DefaultConfig returns Kafka's defaults.
func DefaultConfig() Config { return ConfigOf(config.Layers{}.Topic(nil)) }

// ConfigOf returns the log settings of a topic's configuration.
func ConfigOf(c config.Topic) Config {
	log := Config{
		SegmentBytes: int64(c.SegmentBytes), SegmentMs: c.SegmentMs, SegmentJitterMs: c.SegmentJitterMs, Preallocate: c.Preallocate,
		IndexBytesMax: int64(c.IndexBytesMax), IndexIntervalBytes: int64(c.IndexIntervalBytes), MaxMessageBytes: int64(c.MessageBytesMax),
		FlushMessages: c.FlushMessages, FlushMs: c.FlushMs, MaxDecompressedMessageBytes: int64(c.RecordBytesMax),
		MessageTimestampBeforeMaxMs: c.TimestampBeforeMaxMs, MessageTimestampAfterMaxMs: c.TimestampAfterMaxMs,
		ProducerIDExpirationMs: c.ProducerIDExpirationMs, ProducerIDCheckMs: c.ProducerIDCheckMs,
		FileDeleteDelayMs: c.FileDeleteDelayMs, VerifyTransactions: c.VerifyTransactions,
		TrustProducers: !c.ValidateRecords, Compacted: c.Compact, Convert: c.Compression != "producer", Compression: compressionOf(c),
	}
	if c.LogAppendTime {
		log.MessageTimestampType = record.LogAppendTime
	}
	if c.Compact {
		log.SegmentMs = min(log.SegmentMs, c.CompactionLagMsMax) // the active segment can't be compacted
	}
	return log
}

// compressionOf returns the compression that batches are converted to, if the topic converts them.
func compressionOf(c config.Topic) record.Compression {
	for codec := record.Gzip; codec.Known(); codec++ {
		if codec.String() == c.Compression {
			return record.Compression{Codec: codec, Level: int(c.CompressionLevel)}
		}
	}
	return record.Compression{} // "uncompressed", and "producer"
}

// Options holds a log's dependencies and recovery options.
type Options struct {
	// Logger receives recovery events and errors of background tasks. Nil discards them.
	Logger *slog.Logger
	// Cut is for a replica that can fetch its records from its leader again. Open then truncates
	// records that are readable but doubtful: after a failed fsync, those that no successful fsync
	// covers, and compacted segments that are newer than the recovery point. Otherwise it keeps them.
	Cut bool
	// Whole is for a replica that is assumed to have lost no records. Open then fails with ErrTorn,
	// before it changes the log, if it would truncate it or finds the start or purged offset damaged.
	Whole bool
	// Closed is for a log that is known to have been closed. With Whole, Open then fails with ErrTorn if
	// it has records and was not, like a copy that was taken while it was open.
	Closed bool
	// Committed is an offset before which no write can be torn, because the records were committed
	// and the machine has not crashed. Open keeps the intact batches after damage there, which may be
	// the only copies. It is ignored with Whole, and after a failed fsync.
	Committed int64
	// WritesKept is set if the machine has not crashed, so that only the last write can be torn. Open
	// then also keeps the intact batches that follow damage after Committed.
	WritesKept bool
	// AnyGap makes Open accept all unused offsets after the recovery point. It is for a log that was
	// left open by a release that did not record the gaps that it appended.
	AnyGap bool
	// AnyEpoch makes Open keep a last batch whose leader epoch may be damaged (epochnote.go). It is
	// for such a log too, and for one that is never compared with another replica's.
	AnyEpoch bool
	// Recreated is for the log of a topic whose name was in use before. Its first batch may have any
	// sequence number, because producers do not notice that their topic was deleted.
	Recreated bool
	// ResumedEpoch, if positive, is the first leader epoch after a time in which the producers may have
	// written to another log. A producer whose last batch is older may continue with any sequence number.
	ResumedEpoch int32
	// Overtakes, if set, reports whether a batch may have been sent behind one that its producer is
	// about to retry. It is called with locks held, for a batch whose sequence number the log can't
	// check. continued is set for a log with Recreated or ResumedEpoch.
	Overtakes func(batch record.Batch, continued bool) bool
	// SetAside, if set, may move segment files out of the log before Open deletes them because they
	// follow a hole that a power loss can explain. They have intact records in [start, end).
	SetAside func(files []string, start, end int64) error
	// SetAsideHead is like SetAside, for first segments that were put back after AcceptMissingSegments.
	SetAsideHead func(files []string, start, end int64) error
	// Failed is set when a log is reopened after a failure in the same process. It is the previous
	// Log, which must be closed. Open learns from it whether an fsync had failed.
	Failed *Log
	// OnReadError, if set, is called by the reading goroutine when the bytes of a slice can't be
	// read.
	OnReadError func(l *Log, err error)
	// OnDamage, when set, is called when damage is recorded or a segment becomes suspect. It runs on
	// the goroutine that was reading, whose locks are unknown, and must not block.
	OnDamage func()
	// Go runs f in the background, to flush a rolled segment. Nil adds it to the queue of Background.
	Go func(f func())
	// Beside optionally names a file that the caller keeps in the log's directory. The log syncs
	// that file before any of its own data counts as durable.
	Beside string
	// Owner optionally identifies the log's partition, without using a period. Open fails with ErrMixed,
	// before it changes the log, if the directory has files that were written for another owner.
	Owner string
	// Files limits the open files of all logs that share it. Nil gives the log its own limit.
	Files *Files
	// Background is shared by the logs on a disk. Nil gives the log its own, which makes no checkpoints:
	// the recovery point then enters the active segment only when the log is opened or closed.
	Background *Background
	// SyncParent makes the directory entry of the log's directory durable. Nil syncs the parent
	// directory. A caller that opens many logs in one directory can use it to share one sync among
	// them.
	SyncParent func() error
	// RunSync wraps the last step of Open after an unclean shutdown, which fsyncs the recovered
	// data. It must call step and return its error. A caller that limits concurrent recoveries can
	// use it to start the next recovery during the fsyncs. If it is nil, Open calls step directly.
	RunSync func(step func() error) error
}

// filesMax is the number of settled segment files that a log keeps open if Options.Files is nil.
const filesMax = 64

func (o Options) withDefaults() Options {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.OnDamage == nil {
		o.OnDamage = func() {}
	}
	if o.Background == nil {
		o.Background = &Background{}
	}
	if o.Go == nil {
		o.Go = o.Background.queue.add
	}
	if o.RunSync == nil {
		o.RunSync = func(step func() error) error { return step() }
	}
	if o.Files == nil {
		o.Files = NewFiles(filesMax)
	}
	return o
}
