//go:build !race

package record

// poolLoss is the number of allocations caused by sync.Pool dropping items: none without the race
// detector.
const poolLoss = 0
