package doctor

import (
	"fmt"

	"odradek/broker/metadata"
)

// Data is what is in a data directory.
type Data struct {
	Dir
	// InUse says that a running node has it. Its files change then, and were not checked for damage.
	InUse bool
	// Identity is the content of meta.properties by key; nil when the file is missing.
	Identity map[string]string
	// Quorum says that the node's copy of the cluster's metadata is here.
	Quorum bool
	// Logs is the number of partitions' logs, Strays names those that the cluster's metadata does not assign to the node.
	Logs   int
	Strays []string
	// Foreign are entries that no node writes.
	Foreign []string
	// Damage has a line for each place where a file is damaged.
	Damage []string
	// Level is the metadata.version that the metadata here has; 0 without any.
	Level int16
}

// metaVersion is the version of meta.properties that this program reads, which stands for the format of the whole directory.
const metaVersion = "1"

var dataChecks = []func(*Data) []Finding{format, damage, dataRoom, usedDir, strays, foreign}

// ExamineData returns what is wrong with a data directory, the most urgent first.
func ExamineData(d *Data) []Finding { return examine(d, dataChecks) }

func format(d *Data) []Finding {
	switch version := d.Identity["version"]; {
	case d.Identity == nil && (d.Quorum || d.Logs > 0):
		return []Finding{{Critical, fmt.Sprintf("%s has logs, and no meta.properties that says whose they are", d.Path),
			"Restore the file from a backup. Without one, start the node with other nodes of its cluster running: it can tell by broker.state, or says in its log what is missing"}}
	case d.Identity == nil:
		return []Finding{{Advice, fmt.Sprintf("%s is not the data directory of a node yet", d.Path), "Start a node on it: odradek serve --data " + d.Path}}
	case version != metaVersion:
		return []Finding{{Critical, fmt.Sprintf("meta.properties in %s has version %q, and this release reads %s", d.Path, version, metaVersion), "Use the release that wrote it"}}
	case d.Level > metadata.NewestLevel():
		return []Finding{{Critical, fmt.Sprintf("the metadata in %s is of metadata.version %s, which this release does not know", d.Path, metadata.LevelName(d.Level)), "Use the release that the cluster's other nodes run"}}
	}
	return nil
}

func damage(d *Data) []Finding {
	if len(d.Damage) == 0 {
		return nil
	}
	return []Finding{{Warning, fmt.Sprintf("files are damaged in %d %s, first %s", len(d.Damage), one(len(d.Damage), "place", "places"), d.Damage[0]),
		"See all: odradek log verify " + d.Path + ". A starting node only truncates a damaged end of a log and rebuilds the indexes of a segment whose .index is missing or whose .txnindex is malformed. " +
			"Other damage in sealed segments stays until the scrub reaches it, which rebuilds index files and copies records from other replicas. " +
			"Until then, a wrong .txnindex gives read_committed consumers wrong records: to have it rebuilt at the start, delete the segment's .index file. " +
			"If no other node has the records, make a copy of the directory first"}}
}

func dataRoom(d *Data) []Finding {
	if f, ok := fullness(&d.Dir); ok {
		return []Finding{f}
	}
	return nil
}

func usedDir(d *Data) []Finding {
	if !d.InUse {
		return nil
	}
	return []Finding{{Advice, fmt.Sprintf("a running node uses %s, so its files were not checked for damage", d.Path), "Look at the running cluster instead: odradek doctor --bootstrap-server HOST:PORT"}}
}

func strays(d *Data) []Finding {
	if len(d.Strays) == 0 {
		return nil
	}
	return []Finding{{Advice, fmt.Sprintf("%d %s kept that the cluster's metadata does not assign to the node (%s)", len(d.Strays), one(len(d.Strays), "log is", "logs are"), list(d.Strays)),
		"Delete these directories when nobody misses their records; odradek log dump shows them"}}
}

func foreign(d *Data) []Finding {
	if len(d.Foreign) == 0 {
		return nil
	}
	return []Finding{{Advice, fmt.Sprintf("%s has entries that no node writes (%s)", d.Path, list(d.Foreign)), "Move them elsewhere: they take space that records need"}}
}
