package record

// LargeBytesMax is the size of the largest buffer for decompressed records that several goroutines
// may hold at a time. Anything larger needs [HugeSlot].
const LargeBytesMax = 8 << 20

var hugeSlot = make(chan struct{}, 1)

// HugeSlot returns the semaphore that lets one goroutine of the process hold more than LargeBytesMax
// of a client's decompressed records. A few KiB can decompress to the limit of a batch, so this is
// what bounds a node's memory. Inspect acquires it itself, so a holder must not call Inspect. A
// holder must not block.
func HugeSlot() chan struct{} { return hugeSlot }

// grownCapacity returns the capacity for a buffer that must grow to need bytes, and will never hold
// more than ceiling. Near the ceiling it stops doubling, so that the old and the new buffer together
// stay within one and a quarter times the ceiling.
func grownCapacity(capacity, need, ceiling int) int {
	if capacity = max(2*capacity, need); capacity > ceiling/4 {
		return max(ceiling, need)
	}
	return capacity
}

// grow returns buf with room for n more bytes.
func grow(buf []byte, n, ceiling int) []byte {
	if cap(buf)-len(buf) >= n {
		return buf
	}
	return append(make([]byte, 0, grownCapacity(cap(buf), len(buf)+n, ceiling)), buf...)
}
