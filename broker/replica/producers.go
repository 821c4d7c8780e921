package replica

import (
	"time"

	"odradek/broker/commitlog"
)

// BeginVerification returns the commitlog.Guard token that permits appending the first batch of a
// producer's transaction to this partition. needed is false if the batch needs no verification.
// Only the leader issues such tokens. The error is a *kerr.Error.
func (p *Partition) BeginVerification(producerID int64, epoch int16) (guard commitlog.Guard, needed bool, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := p.checkReadable(-1, true); err != nil {
		return 0, false, err
	}
	guard, needed = p.log.BeginVerification(producerID, epoch, time.Now().UnixMilli())
	return guard, needed, nil
}

// ExpectSequence calls commitlog.Log.ExpectSequence for a batch that got a guard from
// BeginVerification.
func (p *Partition) ExpectSequence(producerID int64, epoch int16, sequence int32) {
	if log := p.Log(); log != nil {
		log.ExpectSequence(producerID, epoch, sequence)
	}
}

// Producers describes the producers that the log tracks, ordered by ID. Followers respond too,
// because tools that search for hanging transactions query every replica of a node. The error is a
// *kerr.Error.
func (p *Partition) Producers() ([]commitlog.ProducerInfo, error) {
	p.mu.Lock()
	err := p.checkOnline()
	log := p.log
	p.mu.Unlock()
	if err != nil {
		return nil, err
	}
	log.ExpireProducers()
	return log.Producers(), nil
}

// IsNewProducer reports whether this node leads the partition, and has no state for a producer.
func (p *Partition) IsNewProducer(id int64) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.life.Online() && p.lead != nil && !p.log.HasProducer(id)
}
