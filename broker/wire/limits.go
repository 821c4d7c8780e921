package wire

import "math"

// Limits on the memory that a peer's input can make this process allocate.
const (
	// FrameBytesMax is the default maximum frame size, in bytes: Kafka's socket.request.max.bytes.
	FrameBytesMax = 100 << 20

	// AnswerBytesMax is the maximum size of a response from another node. It is effectively
	// unlimited, because followers must be able to fetch the batches of a leader with a larger
	// socket.request.max.bytes. Memory is allocated only as the bytes arrive.
	AnswerBytesMax = math.MaxInt32

	// ElementsMax limits the total number of array elements and tagged fields in one message. An
	// element can take a byte or two on the wire and a hundred when decoded. This limit keeps a
	// decoded message around 100 MB, and no known Kafka cluster needs a million partitions in one
	// request.
	ElementsMax = 1 << 20

	// StringBytesMax limits a string in a request, as in Kafka. The compact encoding could hold a
	// longer one, but older versions and the coordinators' records store the length in 16 bits.
	StringBytesMax = math.MaxInt16

	// blockBytesMin and blockBytesMax bound the size of a connection's read buffer, in bytes. An
	// idle connection keeps its buffer, so it starts small: ten thousand connections cost 40 MB. It
	// doubles whenever a single read fills it, so that a busy connection gets many frames per read.
	blockBytesMin = 4 << 10
	blockBytesMax = 256 << 10

	// untrustedBytesMax limits the memory, in bytes, that is allocated on the basis of a frame's
	// declared size alone. If a frame is larger than both this limit and the current read buffer,
	// its buffer grows as its bytes arrive.
	untrustedBytesMax = 64 << 10

	// After a frame whose size is between expectBytesMin and expectBytesMax, FrameReader assumes
	// that the next frames have the same size. It ends each read at an expected frame boundary,
	// because a partial frame at the end of the read buffer may have to be copied. For smaller
	// frames that copy is negligible. Larger frames get a buffer of their own, so after such a
	// frame at most readAheadBytes are read into the shared read buffer.
	expectBytesMin = 16 << 10
	expectBytesMax = blockBytesMax
	readAheadBytes = 64 << 10

	// readBytesMin is the minimum free space, in bytes, that the read buffer must have for a read
	// between two frames. If it has less, FrameReader switches to a new buffer.
	readBytesMin = 1 << 10

	// scarceGrowth limits the buffer of a partially received frame while memory is scarce: the
	// buffer may be at most this many times as large as the bytes received so far.
	scarceGrowth = 16

	// trustBytesMax limits the memory, in bytes, that is allocated for a frame before its bytes
	// arrive. Within this limit, FrameReader allocates as much up front as the largest frame that
	// the connection has completed so far. Megabyte batches are then read directly into their final
	// buffer, while a client that declares a size and sends nothing costs little.
	trustBytesMax = pooledBytesMax

	// pooledBytesMax is the largest buffer that a pool keeps, in bytes. Larger ones are left to the
	// garbage collector, so that one burst of huge frames does not pin memory forever. It covers the
	// response to a follower that is behind (replica.fetch.response.max.bytes, 10 MiB by default).
	pooledBytesMax = 16 << 20
)
