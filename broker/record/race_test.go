//go:build race

package record

// poolLoss bounds the allocations for a new decompressor when sync.Pool drops one, as it does
// deliberately under the race detector.
const poolLoss = 100
