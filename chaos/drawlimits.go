package chaos

import (
	"fmt"
	"math"
	"slices"
	"strconv"
)

// Quota limits clients, as AlterClientQuotas does. User and ClientID are empty where they are no part of it, and QuotaDefault for all that have none
// of their own.
type Quota struct {
	User     string             `json:"user,omitempty"`
	ClientID string             `json:"client_id,omitempty"`
	Limits   map[string]float64 `json:"limits"` // by Kafka's keys
}

// QuotaDefault is the name of the default.
const QuotaDefault = "<default>"

func (q Quota) check() error {
	switch {
	case q.User == "" && q.ClientID == "":
		return fmt.Errorf("user, client_id: at least one is needed")
	case len(q.Limits) == 0:
		return fmt.Errorf("limits: at least one is needed")
	}
	for key, limit := range q.Limits {
		if !(limit > 0) {
			return fmt.Errorf("limits: %s %v: allowed is more than 0", key, limit)
		}
	}
	return nil
}

const (
	// memorySeeds is the share of seeds whose brokers have little memory for requests, and quotaSeeds that of seeds whose clients have quotas.
	memorySeeds, quotaSeeds = 0.25, 0.25
	// memoryDrawn is that memory, in bytes, and the largest request: one that is larger than half of it does not fit beside any other.
	memoryDrawn   = 16 << 10
	requestMaxKey = "socket.request.max.bytes"
	// requestOverhead is more than a request takes beside its batches.
	requestOverhead = 1 << 10
	// batchHeaderBytes is about what a record takes beside its value if it is alone in its batch.
	batchHeaderBytes = 90
)

// drawLimits draws what brokers allow their clients.
func drawLimits(p *Plan) {
	r := Stream(p.Seed, "limits")
	if r.Float64() < memorySeeds {
		p.Cluster.limitMemory()
	}
	if r.Float64() >= quotaSeeds {
		return
	}
	load := 0.0
	for _, producer := range p.Producers {
		load += producer.RecordsPerSecond * float64(producer.ValueBytes+batchHeaderBytes)
	}
	// Each broker applies the quota for itself. The strongest lets all producers together work, and has them wait when they catch up; those
	// that it overrides would stop them.
	levels := []Quota{{User: QuotaDefault, ClientID: QuotaDefault}, {User: QuotaDefault}, {ClientID: "producer-1"}, {ClientID: QuotaDefault}}
	levels = levels[r.IntN(2):]
	for i := range levels {
		levels[i].Limits = map[string]float64{"producer_byte_rate": 1}
	}
	levels[0].Limits["producer_byte_rate"] = math.Round(load * weighted(r, []choiceOf[float64]{{1.5, 50}, {2, 50}}))
	r.Shuffle(len(levels), func(i, j int) { levels[i], levels[j] = levels[j], levels[i] })
	p.Cluster.Quotas = slices.Clip(levels)
}

// limitMemory leaves brokers little memory for requests.
func (c *Cluster) limitMemory() {
	c.Config[requestMaxKey] = strconv.Itoa(memoryDrawn)
	c.Config["queued.max.request.bytes"] = strconv.Itoa(memoryDrawn)
}
