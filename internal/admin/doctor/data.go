package doctor

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"

	"odradek/broker/base/quote"
	"odradek/broker/metadata"
)

// Data is a snapshot of a data directory.
type Data struct {
	Dir
	// InUse is set if a running node has locked the directory. The files may then be changing, so
	// they are not checked for damage.
	InUse bool
	// Identity is the content of meta.properties by key; nil when the file is missing.
	Identity map[string]string
	// Quorum reports whether the directory holds the node's copy of the cluster metadata.
	Quorum bool
	// Logs is the number of partition logs. Strays names the logs that the cluster metadata does
	// not assign to the node.
	Logs   int
	Strays []string
	// Foreign lists the entries that the broker did not create.
	Foreign []string
	// Damage has one line per damaged location.
	Damage []string
	// Level is the metadata.version of the stored metadata, or 0 if there is none.
	Level int16
}

// metaVersion is the supported version of meta.properties, which identifies the format of the whole
// directory.
const metaVersion = "1"

var dataChecks = []func(*Data) []Finding{dirFormat, damage, dataDiskUsage, dirInUse, strayLogs, foreignEntries}

// ExamineData returns the findings for a data directory, the most urgent first.
func ExamineData(d *Data) []Finding { return examine(d, dataChecks) }

func dirFormat(d *Data) []Finding {
	switch version := d.Identity["version"]; {
	case d.Identity == nil && (d.Quorum || d.Logs > 0):
		return []Finding{{Critical, fmt.Sprintf("%s has logs, but no meta.properties that identifies their node and cluster", d.Path),
			"Restore the file from a backup. Without one, start the node while the other nodes of its cluster are running: it identifies itself from broker.state, or logs what is missing"}}
	case d.Identity == nil:
		return []Finding{{Advice, fmt.Sprintf("%s is not the data directory of a node yet", d.Path), "Start a node on it: odradek serve --data " + quote.Shell(d.Path)}}
	case len(d.Identity) == 0:
		return []Finding{{Critical, fmt.Sprintf("meta.properties in %s is empty", d.Path),
			"Restore it from a backup. Without one, delete it, and start the node while the other nodes of its cluster are running"}}
	case version != metaVersion:
		return []Finding{{Critical, fmt.Sprintf("meta.properties in %s has version %q, and this release reads %s", d.Path, version, metaVersion), "Use the release that wrote it"}}
	case d.Level > metadata.NewestLevel():
		return []Finding{{Critical, fmt.Sprintf("the metadata in %s has metadata.version %s, which this release does not support", d.Path, metadata.LevelName(d.Level)), "Use the release that the cluster's other nodes run"}}
	}
	return nil
}

func damage(d *Data) []Finding {
	if len(d.Damage) == 0 {
		return nil
	}
	if i := slices.IndexFunc(d.Damage, func(each string) bool { return strings.Contains(each, "__cluster_metadata/") }); i >= 0 {
		return []Finding{{Critical, "the metadata log is damaged, so the node may not start: " + d.Damage[i],
			"Unless only its last entry is torn, follow \"The metadata log is damaged\" in docs/recovery.md. List all damage: odradek log verify " + quote.Shell(d.Path)}}
	}
	return []Finding{{Warning, fmt.Sprintf("files are damaged in %d %s, first %s", len(d.Damage), english.PluralWord(len(d.Damage), "place", "places"), d.Damage[0]),
		"List all damage: odradek log verify " + quote.Shell(d.Path) + ". A starting node only truncates a damaged end of a log and rebuilds the indexes of a segment whose .index is missing or whose .txnindex is malformed. " +
			"Other damage in sealed segments stays until the scrub reaches it, which rebuilds index files and copies records from other replicas. " +
			"Until then, a wrong .txnindex gives read_committed consumers wrong records: to have it rebuilt at the start, delete the segment's .index file. " +
			"If no other node has the records, make a copy of the directory first"}}
}

func dataDiskUsage(d *Data) []Finding {
	if f, ok := diskUsageFinding(&d.Dir); ok {
		return []Finding{f}
	}
	return nil
}

func dirInUse(d *Data) []Finding {
	if !d.InUse {
		return nil
	}
	return []Finding{{Advice, fmt.Sprintf("a running node uses %s, so its files were not checked for damage", d.Path), "Check the running cluster instead: odradek doctor --bootstrap-server HOST:PORT"}}
}

func strayLogs(d *Data) []Finding {
	if len(d.Strays) == 0 {
		return nil
	}
	return []Finding{{Advice, fmt.Sprintf("%d %s kept that the cluster's metadata does not assign to the node (%s)", len(d.Strays), english.PluralWord(len(d.Strays), "log is", "logs are"), list(d.Strays)),
		"Delete these directories if their records are not needed; odradek log dump shows the records"}}
}

func foreignEntries(d *Data) []Finding {
	if len(d.Foreign) == 0 {
		return nil
	}
	return []Finding{{Advice, fmt.Sprintf("%s has entries that the broker did not create (%s)", d.Path, list(d.Foreign)), "Move them elsewhere: they use disk space that logs need"}}
}
