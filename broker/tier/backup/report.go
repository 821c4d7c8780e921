package backup

import (
	"fmt"
	"slices"

	"odradek/broker/metadata"
)

const copyDisableKey = "remote.log.copy.disable"

// Report describes what a backup covers.
type Report struct {
	Series  Series  `json:"series"`
	Name    Name    `json:"name"`
	Summary Summary `json:"summary"`
	Gaps    []Gap   `json:"gaps"`
	// Partitions lists the partitions of the tiered topics, by topic name and index.
	Partitions []Coverage `json:"partitions"`
	// NotTiered names the topics whose records are not in the store, and NotUploaded the tiered
	// topics that have remote.log.copy.disable.
	NotTiered   []string `json:"not_tiered"`
	NotUploaded []string `json:"not_uploaded"`
	// Dispensable names those of both lists that are excluded, or have no records outside the store.
	Dispensable []string `json:"dispensable"`
	// Omitted names the secret settings that were left out.
	Omitted []string `json:"omitted"`
	// Unshared lists the brokers that don't find the backup, although their store has the same URL.
	Unshared []int32 `json:"unshared,omitempty"`
	// ReadBack confirms Options.ReadBack, which older releases ignore.
	ReadBack bool `json:"read_back,omitempty"`
}

// Coverage describes the records of a partition that are in the store.
type Coverage struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	// The store has the offsets in [Start, End).
	Start int64 `json:"start"`
	End   int64 `json:"end"`
	Bytes int64 `json:"bytes"`
	// Unstable counts the offsets from End on that an open transaction kept from being uploaded.
	Unstable int64 `json:"unstable"`
	// Error is why the upload failed.
	Error string `json:"error,omitempty"`
}

// Key returns the key of the backup's object.
func (r *Report) Key() string { return r.Series.Prefix() + string(r.Name) }

// Failures counts the partitions that could not be uploaded or read, and the items that did not fit.
func (r *Report) Failures() int {
	n := len(r.Gaps)
	for _, p := range r.Partitions {
		if p.Error != "" {
			n++
		}
	}
	return n
}

// Lacking returns the topics whose records are not being uploaded, and are not Dispensable.
func (r *Report) Lacking() []string {
	dispensable := map[string]bool{}
	for _, name := range r.Dispensable {
		dispensable[name] = true
	}
	return slices.DeleteFunc(slices.Concat(r.NotTiered, r.NotUploaded), func(name string) bool { return dispensable[name] })
}

// CheckShared returns an error if the brokers are known to use different stores under one URL.
func (r *Report) CheckShared() error {
	if len(r.Unshared) == 0 {
		return nil
	}
	return fmt.Errorf("the brokers don't share one store, so none has all records: the nodes %v don't find the backup that another has saved. "+
		"Mount one network file system at the directory of remote.log.storage.url on all of them, or give them the same S3 endpoint", r.Unshared)
}

// Shortcomings describes what every backup will lack until the operator changes the configuration.
func (r *Report) Shortcomings() (found []string) {
	if lacking := r.Lacking(); len(lacking) > 0 {
		found = append(found, DescribeLacking(lacking))
	}
	if err := r.CheckShared(); err != nil {
		found = append(found, err.Error())
	}
	return found
}

// newReport describes b. before is the metadata from which the partitions to upload were chosen: a
// topic whose uploads were enabled later is not covered.
func newReport(series Series, b *Backup, before *metadata.Image, uploads map[partitionKey]uploadResult) *Report {
	r := &Report{Series: series, Name: b.Name, Summary: b.Summary(), Gaps: b.Gaps, Omitted: b.Omitted}
	for _, t := range b.Topics {
		earlier := t
		if before.TopicByID(metadata.UUID(t.ID)) != nil {
			earlier.Settings = before.TopicConfig(t.Name)
		}
		copyDisabled := t.Enabled(copyDisableKey) || earlier.Enabled(copyDisableKey)
		if t.Deleted() || t.Name == metadata.SchemasTopic {
			continue
		}
		if (!t.uploads() || !earlier.uploads()) && (t.Excluded || !b.isBehind(&t)) {
			r.Dispensable = append(r.Dispensable, t.Name)
		}
		switch {
		case !t.Tiered() || !earlier.Tiered():
			r.NotTiered = append(r.NotTiered, t.Name)
			continue
		case copyDisabled:
			r.NotUploaded = append(r.NotUploaded, t.Name)
		}
		for i, p := range t.Partitions {
			upload := uploads[partitionKey{t.ID, int32(i)}]
			if copyDisabled {
				upload.Unstable = 0 // no transaction is the reason
			}
			r.Partitions = append(r.Partitions, Coverage{t.Name, int32(i), p.Start, max(p.Start, p.End), p.Bytes, upload.Unstable, upload.Error})
		}
	}
	return r
}
