package server

import "time"

// Defaults for Config, and limits that are not configurable. Names in brackets are Kafka's
// configuration keys.
const (
	// DefaultIdleMax is how long a connection may be idle [connections.max.idle.ms].
	DefaultIdleMax = 10 * time.Minute

	// DefaultInFlightMax limits the requests of a connection that have been read but whose
	// responses are not yet written. A Kafka broker reads one request at a time. Kafka's clients
	// keep 5 in flight, and librdkafka has no limit. Each request costs a few hundred bytes, and a
	// thousand are enough to hide any replication round trip.
	DefaultInFlightMax = 1000

	// DefaultQueuedBytesMax limits the bytes of a connection's unreleased requests and unwritten
	// responses. A larger request is accepted if the queue is empty. The value is twice the maximum
	// frame size, so that one frame can be read while another is appended.
	DefaultQueuedBytesMax = 200 << 20

	// DefaultDrainMax is how long Close waits for responses to requests that were already read.
	DefaultDrainMax = 5 * time.Second

	// gatherCallsMax and gatherBytesMax limit one batch of responses, so that queue capacity is
	// freed for the reader between batches.
	gatherCallsMax = 256
	gatherBytesMax = 1 << 20

	// scratchBytes is the size of the buffer that combines small pieces of responses and copies
	// files when sendfile is unavailable. A connection holds one only while it writes.
	scratchBytes = 256 << 10

	// copyBytesMax is the largest piece, in bytes, that is copied into the scratch buffer rather
	// than passed to writev separately.
	copyBytesMax = 4 << 10

	// sendfileBytesMin is the smallest slice, in bytes, that is sent with sendfile. A smaller one
	// is read into the scratch buffer and sent in one write with the surrounding bytes.
	sendfileBytesMin = 128 << 10

	// sendPieceBytes limits the size of one sendfile call or of one piece in a write, so that the
	// idle check (conn.reap) and Config.Unread see progress during a large response.
	sendPieceBytes = 1 << 20

	// reapIntervalMax is the longest interval between checks for idle or slow connections.
	// reapIntervalScarce replaces it while memory is scarce.
	reapIntervalMax    = 30 * time.Second
	reapIntervalScarce = 5 * time.Second

	// arrivalRateMin is the minimum rate, in bytes per second, at which the rest of a partially
	// received request must arrive. conn.reap closes slower connections. Even the slowest links are
	// faster, and most clients time out a request after 30 seconds.
	arrivalRateMin = 1 << 10

	// stalledBytesMax limits the bytes of requests that a connection may hold while its peer is not
	// reading and memory is scarce.
	stalledBytesMax = 64 << 10

	// pipelinedBytesMax is the size of a connection's unsent responses above which its next request
	// waits. A client that pipelines requests is thus slowed down before Config.Unread closes it.
	pipelinedBytesMax = 1 << 20

	// mutePollInterval is how often a throttled connection checks whether other requests are
	// waiting for the memory that its next request holds.
	mutePollInterval = time.Second

	// pendingLoginsMax bounds the connections of a listener that have not authenticated yet.
	pendingLoginsMax = 1024

	// loginRequestsMax limits how many requests a connection may send before it has authenticated.
	// The longest login needs five: ApiVersions in two versions, the SASL handshake, and two
	// messages of the mechanism.
	loginRequestsMax = 16

	// acceptBackoffMin and acceptBackoffMax bound the pause after a failed accept, which usually
	// means that file descriptors are exhausted.
	acceptBackoffMin = 5 * time.Millisecond
	acceptBackoffMax = time.Second
)
