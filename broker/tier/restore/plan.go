// Package restore fills a cluster from the backups and tiered records in an object store.
//
// [NewPlan] reads the store and the cluster, and changes neither. [Plan.Execute] copies each topic's
// objects below the target cluster's own prefix, so that no cluster depends on another's objects,
// verifies the copies, and creates the topic with its tiers in one request. Brokers download nothing
// until records are read. Every step checks what already exists, so an interrupted restore can be
// run again.
package restore

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/config"
	"odradek/broker/metadata"
	"odradek/broker/protocol/permission"
	"odradek/broker/tier/backup"
	"odradek/broker/tier/format"
	"odradek/broker/tier/store"
)

// Options select what to restore. The zero value restores the only other cluster in the store.
type Options struct {
	// Cluster selects the source, as CLUSTER-ID or CLUSTER-ID/SERIES.
	Cluster string
	// Backup names the backup to use instead of the newest. Records are the newest of its history.
	Backup backup.Name
	// Topics selects topics by name or ID, including deleted ones. Only they and their group offsets
	// are then restored, and the target need not be empty.
	Topics []string
	// Rename is the new name of the only topic in Topics. Its group offsets are not restored.
	Rename string
	// ReplicationFactor replaces that of every topic, unless it is 0.
	ReplicationFactor int16
	// Settings override the settings of every topic.
	Settings map[string]string
	// Skip lists the Parts to leave out.
	Skip []string
	// AllowMissing rebuilds each partition from the segments that exist, whatever else is missing or
	// corrupt. The plan then downloads all records.
	AllowMissing bool
	// WithoutRecords names topics whose records the backup may lack, besides those that it excludes.
	WithoutRecords config.TopicPatterns
	// KeepOffsets restores the backup's group offsets even if the groups' output is not restored.
	KeepOffsets bool
	// TargetStore returns what will be Target.Store, given the URL that the target's brokers have. If
	// it is nil, the copies of an interrupted run are searched in the source's store.
	TargetStore func(url string) (store.Store, error)
}

// Parts lists what can be left out of a restore.
var Parts = []string{"settings", "schemas", "groups", "users", "quotas", "acls"}

func (o *Options) check() error {
	for _, part := range o.Skip {
		if !slices.Contains(Parts, part) {
			return fmt.Errorf("%q can't be skipped: choose from %s", part, strings.Join(Parts, ", "))
		}
	}
	if o.Rename != "" && len(o.Topics) != 1 {
		return fmt.Errorf("a new name needs exactly one topic, got %d", len(o.Topics))
	}
	if o.ReplicationFactor < 0 {
		return fmt.Errorf("the replication factor must be at least 1, got %d", o.ReplicationFactor)
	}
	return nil
}

// Plan describes a restore.
type Plan struct {
	Source backup.Series `json:"source"`
	// Backup is empty if the source has tiered records but no backup.
	Backup backup.Name    `json:"backup"`
	Target backup.Cluster `json:"target"`
	Topics []*Topic       `json:"topics"`
	// Summary counts what will be restored.
	Summary backup.Summary `json:"summary"`
	Remarks

	from store.Store
	// content holds what will be restored besides the topics.
	content backup.Backup
	// schemasTopic is created if there are schemas and the target lacks the topic.
	schemasTopic   *Topic
	nextProducerID int64
	// rejected holds the failures that are known before the plan is executed.
	rejected []string
	// permanent holds those that no repetition can resolve: records that the backup lacks, and options
	// that the topics of an earlier run lack.
	permanent []string
	// recordsProgress is set if the target's notes show how far the restore is (see progress.go).
	recordsProgress bool
	// allowMissing is Options.AllowMissing, and backupChosen is set if there is an Options.Backup.
	allowMissing, backupChosen bool
}

// Remarks are the sentences that describe a plan.
type Remarks struct {
	// Missing says what will not be restored, and Changes what will differ from the source.
	Missing []string `json:"missing"`
	Changes []string `json:"changes"`
	// Warnings need the operator's attention. Problems prevent the restore.
	Warnings []string `json:"warnings"`
	Problems []string `json:"problems"`
}

// Topic is a topic of a Plan.
type Topic struct {
	Name       string         `json:"name"`
	SourceName string         `json:"source_name"`
	SourceID   backup.TopicID `json:"source_id"`
	// Restored is set if an earlier run has created the topic.
	Restored          bool              `json:"already_restored"`
	Tiered            bool              `json:"tiered"`
	ReplicationFactor int16             `json:"replication_factor"`
	Settings          map[string]string `json:"settings"`
	Partitions        []Partition       `json:"partitions"`

	// existingID is the ID of the target's topic if Restored is set.
	existingID backup.TopicID
	offsets    []backup.Offset
	// excluded is backup.Topic.Excluded.
	excluded bool
	// abandonedMs is the time of the mark if the topic gets the records of an abandoned history, or 0.
	abandonedMs int64
	// earlier is the interrupted run whose copies the plan has considered, or zero.
	earlier earlierRun
	// losses describes, by partition, the records that the store lacks.
	losses []string
	// remarks are added to the plan's only if the topic stays in the plan.
	remarks Remarks
}

// planner holds the inputs of a Plan.
type planner struct {
	*Plan
	options Options
	client  *kgo.Client
	source  *source
	cluster *targetState
	// to is the target's store, and targetTopics lists the target's topics in it.
	to           store.Store
	targetTopics []backup.TopicID
}

// NewPlan plans to restore from a store into the cluster of client. It sends only requests that
// package readonly allows. Reasons that prevent the restore are in Plan.Problems.
func NewPlan(ctx context.Context, from store.Store, client *kgo.Client, o Options) (*Plan, error) {
	if err := o.check(); err != nil {
		return nil, err
	}
	p := &planner{Plan: &Plan{from: store.WithBackoff(from), allowMissing: o.AllowMissing, backupChosen: o.Backup != ""}, options: o, client: client}
	p.recordsProgress = p.wholeCluster()
	var err error
	if p.Target, err = backup.Describe(ctx, client); err != nil {
		return nil, fmt.Errorf("describe the target cluster: %w", permission.Explain(err, permission.Alter))
	}
	if p.cluster, err = describeTarget(ctx, client); err != nil {
		return nil, fmt.Errorf("describe the target cluster: %w", err)
	}
	if p.source, err = p.findSource(ctx); err != nil {
		return nil, err
	}
	b := p.source.Backup
	p.Source, p.Backup, p.nextProducerID = p.source.Series, b.Name, b.NextProducerID
	for _, err := range p.source.Corrupt {
		p.warnf("A newer backup is ignored: %v.", err)
	}
	if p.Source != p.Target.Series && p.Source.ClusterID == p.Target.Series.ClusterID {
		p.warnf("The source and the target have the same cluster ID, so in one store, the directory %s has the objects of both. Never delete that directory. "+
			"`odradek backup remove --cluster %s` deletes only the source's objects.", format.ClusterPrefix(p.Source.ClusterID), p.Source)
	}
	if p.Target.StoreURL == "" {
		p.problemf("The target cluster has no object store: set remote.log.storage.url on its brokers.")
	}
	if p.wholeCluster() {
		if err := p.planCluster(ctx); err != nil {
			return nil, err
		}
	}
	p.listTarget(ctx)
	if err := p.planTopics(ctx); err != nil {
		return nil, err
	}
	if p.Backup == "" && len(p.Topics)+len(p.Problems) == 0 {
		p.problemf("The source has no intact backup, and no topic that this command can restore.")
	}
	if slices.ContainsFunc(p.Topics, func(t *Topic) bool { return t.Restored && len(t.offsets) > 0 }) {
		p.changef("Groups keep the offsets that they have in topics that are already restored. The result lists those that differ from the backup's.")
	}
	if p.nextProducerID += producerIDMargin; p.Source == p.Target.Series {
		p.nextProducerID = 0 // the cluster continues its own IDs
	}
	for _, gap := range b.Gaps {
		if gap.Topic == "" || gap.Topic == metadata.SchemasTopic && p.includes("schemas") && p.wholeCluster() || gap.Topic != metadata.SchemasTopic && p.includesOffsets() {
			p.missf("The backup is incomplete: %s.", gap)
		}
	}
	if err := p.checkPermissions(ctx); err != nil {
		return nil, err
	}
	p.summarize()
	return p.Plan, nil
}

func (p *planner) wholeCluster() bool { return len(p.options.Topics) == 0 }

func (p *planner) includes(part string) bool { return !slices.Contains(p.options.Skip, part) }

func (p *planner) includesOffsets() bool { return p.includes("groups") && p.options.Rename == "" }

func (p *Plan) summarize() {
	content := p.content
	for _, t := range p.Topics {
		content.Topics = append(content.Topics, backup.Topic{Name: t.Name, Settings: t.Settings, Offsets: t.offsets})
	}
	p.Summary = content.Summary()
}

func (r *Remarks) missf(text string, args ...any) {
	r.Missing = append(r.Missing, fmt.Sprintf(text, args...))
}

// rejectf reports an item that the target rejects. The restore continues without it, and then fails.
func (p *Plan) rejectf(text string, args ...any) {
	p.missf(text, args...)
	p.rejected = append(p.rejected, fmt.Sprintf(text, args...))
}

func (r *Remarks) changef(text string, args ...any) {
	r.Changes = append(r.Changes, fmt.Sprintf(text, args...))
}

func (r *Remarks) warnf(text string, args ...any) {
	r.Warnings = append(r.Warnings, fmt.Sprintf(text, args...))
}

func (r *Remarks) problemf(text string, args ...any) {
	r.Problems = append(r.Problems, fmt.Sprintf(text, args...))
}

func (r *Remarks) add(other Remarks) {
	r.Missing, r.Changes = append(r.Missing, other.Missing...), append(r.Changes, other.Changes...)
	r.Warnings, r.Problems = append(r.Warnings, other.Warnings...), append(r.Problems, other.Problems...)
}
