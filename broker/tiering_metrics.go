package broker

import (
	"fmt"
	"strings"
	"time"

	"odradek/broker/base/aging"
	"odradek/broker/metadata"
	"odradek/broker/metrics"
	"odradek/broker/protocol/problem"
	"odradek/broker/tier"
)

// measureTiers adds the metrics of tiered storage, if the node has an object store.
func (b *Broker) measureTiers(m *metrics.Measures) {
	if b.tiers == nil {
		return
	}
	stats := b.tiers.Stats()
	m.Add(metrics.TieredBytes, float64(stats.TieredBytes))
	m.Add(metrics.UploadLagBytes, float64(stats.LagBytes))
	m.Add(metrics.UploadLagSeconds, stats.Lag.Seconds())
	for op := range tier.Operations {
		m.Add(metrics.StoreRequests, float64(stats.Requests[op]), op.String())
		m.Add(metrics.StoreErrors, float64(stats.Errors[op]), op.String())
	}
	m.Add(metrics.StoreBytes, float64(stats.UploadedBytes), tier.Put.String())
	m.Add(metrics.StoreBytes, float64(stats.DownloadedBytes), tier.Get.String())
	m.Add(metrics.TierCacheBytes, float64(stats.CacheBytes))
	if last := b.backups.Status().Current; !last.IsZero() {
		m.Add(metrics.BackupAge, time.Since(last).Seconds())
	}
}

// tierProblems returns the problems of the node's use of the object store.
func (b *Broker) tierProblems() (found []problem.Problem) {
	if detail := storeMismatch(b.controller.Image(), b.node.ID); detail != "" {
		found = append(found, problem.Problem{Kind: problem.StoreMismatch, Detail: detail})
	}
	if b.tiers == nil {
		return found
	}
	if stats := b.tiers.Stats(); aging.UploadLagMax.ReachedBy(stats.Lag) {
		found = append(found, problem.Problem{Kind: problem.UploadLag, Detail: fmt.Sprintf("%d bytes wait, some for %v", stats.LagBytes, stats.Lag.Round(time.Minute))})
	}
	for _, p := range b.tiers.Problems() {
		detail := fmt.Sprintf("for %v: %s", time.Since(p.Since).Round(time.Second), oneLine(p.Err))
		found = append(found, problem.Problem{Kind: problem.TieringFailed, Topic: p.Topic, Partition: p.Partition, Detail: detail})
	}
	for _, err := range b.tiers.FailingRequests() {
		found = append(found, problem.Problem{Kind: problem.StoreFailed, Detail: oneLine(err)})
	}
	if err := b.tiers.UnstoredMarks(); err != nil {
		found = append(found, problem.Problem{Kind: problem.StoreFailed, Detail: oneLine(err)})
	}
	return append(found, b.backupProblems()...)
}

// oneLine returns the text of an error without the line feeds that errors.Join inserts.
func oneLine(err error) string { return strings.ReplaceAll(err.Error(), "\n", "; ") }

// storeMismatch describes how a broker's object store differs from the cluster's, or returns "".
func storeMismatch(img *metadata.Image, node int32) string {
	self := img.Brokers[node]
	switch {
	case self == nil:
	case self.Store() != "" && self.Store() != img.Store():
		return "remote.log.storage.url is not that of most brokers"
	case self.Store() == "" && img.Store() != "":
		return "remote.log.storage.url is set only on other brokers"
	case self.Store() == "":
		for id, t := range img.AllTiers() {
			if t.Active {
				return fmt.Sprintf("remote.log.storage.url is not set, but topic %s is tiered", img.TopicByID(id.TopicID).Name)
			}
		}
	}
	return ""
}
