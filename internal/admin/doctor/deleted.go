package doctor

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"

	"odradek/broker/base/quote"
	"odradek/broker/metadata"
)

// Deleted is a deleted topic that can be restored.
type Deleted struct {
	Name    string
	Expires time.Time
	Bytes   int64 // on all nodes
}

// deletedTopics leads to undo. Most deletions are intended, so only that of an internal topic is a
// warning.
func deletedTopics(c *Cluster) []Finding {
	if len(c.Deleted) == 0 {
		return nil
	}
	exists := map[string]bool{}
	for _, t := range c.Topics {
		exists[t.Name] = true
	}
	var names, patterns []string
	urgency, bytes := Advice, int64(0)
	for _, t := range c.Deleted {
		name := t.Name
		if exists[name] {
			name += " (since created again, without its records)"
		}
		if metadata.HoldsGroupState(t.Name) || t.Name == metadata.SchemasTopic {
			urgency = Warning
		}
		names, patterns, bytes = append(names, name), append(patterns, regexp.QuoteMeta(t.Name)), bytes+t.Bytes
	}
	patterns = slices.Compact(patterns)
	if len(patterns) > namesMax {
		patterns = []string{".*"}
	}
	first := slices.MinFunc(c.Deleted, func(a, b Deleted) int { return a.Expires.Compare(b.Expires) })
	return []Finding{{urgency,
		fmt.Sprintf("%s %s can be restored until %s unless a disk runs low, and %s %.1f MiB of disk space", english.PluralWord(len(names), "the deleted topic", "the deleted topics"), list(names),
			first.Expires.UTC().Format(time.RFC3339), english.PluralWord(len(names), "uses", "use"), float64(bytes)/(1<<20)),
		"odradek changes shows who deleted what, and odradek undo --erase frees the space. If it was a mistake, run: odradek undo --topic " + quote.Shell(strings.Join(patterns, "|")) + " --replace"}}
}

// Displaced is a topic that undo has renamed, so that a restored one could take its name.
type Displaced struct {
	Name, FormerName string
	// Expires is set if the topic has been deleted.
	Expires time.Time
}

// displacedTopics reports the second half of an undo as pending.
func displacedTopics(c *Cluster) (findings []Finding) {
	for _, t := range c.Displaced {
		urgency, where, unless := Warning, "topic "+t.Name, "unless no consumer needs them"
		if !t.Expires.IsZero() {
			urgency, unless = Critical, "or discard them with --erase instead of --append"
			where = fmt.Sprintf("the deleted topic %s, which is erased at %s", t.Name, t.Expires.UTC().Format(time.RFC3339))
		}
		findings = append(findings, Finding{urgency,
			fmt.Sprintf("the records that were written to %s while it was deleted are only in %s", t.FormerName, where),
			"An interrupted undo holds the topic's producers. Append the records, " + unless + ": odradek undo --topic " + quote.Shell(t.Name) + " --append"})
	}
	return findings
}
