package metadata

import "fmt"

// MetadataVersion is the feature whose level determines which formats nodes may write: metadata
// records, and everything else that they store or send to each other.
//
// During an upgrade, nodes of two releases run together, and may be downgraded. So anything that
// the older release can't read, or would misinterpret, is written only once the cluster has the
// level that introduced it. An operator raises the level after all nodes run the new release
// (`odradek cluster upgrade finalize`, or UpdateFeatures). It can never be lowered. A new cluster
// starts at the latest level.
//
// It gets no further levels. Tools read the number as Kafka's, and would assume features that the
// node lacks. Gate a new kind or layout of record by a feature with a name of our own instead; see
// "A new on-disk format" in docs/development.md.
const MetadataVersion = "metadata.version"

// The levels of MetadataVersion. The numbers are in Kafka's range, but what they add is our own.
// So are the names after 4.4: for Kafka's tools, level 33 is 4.4-IV2.
const (
	// Level42 covers everything that release 0.1.0 can read. It is never stored as a
	// FeatureRecord. That release doesn't list MetadataVersion among its features, and rejects
	// nodes that lack a finalized feature, so it would reject its own nodes.
	Level42 int16 = 29
	// Level43 adds ACLs, mirrors of other clusters' topics, and dynamic changes to the metadata
	// quorum's voters.
	Level43 int16 = 30
	// Level44 adds tiered storage.
	Level44 int16 = 31
	// Level45 adds the history of changes, keeps deleted topics, and enforces deletion protection.
	Level45 int16 = 32
	// Level46 renames topics within a batch, keeps the deleted topics of the group and share
	// coordinators, and adds skipped records to the history.
	Level46 int16 = 33

	levelNewest = Level46
)

// levels lists all known levels of MetadataVersion. Each has the name that odradek's commands and
// settings use for it, and a description of what the level adds.
var levels = []struct {
	level        int16
	name, brings string
}{
	{Level42, "4.2", ""},
	{Level43, "4.3", "ACLs, mirrors, and voters that change by request"},
	{Level44, "4.4", "tiered storage"},
	{Level45, "4.5", "the history of changes, deletion protection, and undo, for which deleted topics stay on disk for an hour"},
	{Level46, "4.6", "undo --replace, and undo for the topics that hold the groups' offsets"},
}

// LevelName returns the name of a level, such as "4.3", or its number if the level is unknown.
func LevelName(level int16) string {
	for _, known := range levels {
		if known.level == level {
			return known.name
		}
	}
	return fmt.Sprintf("level %d", level)
}

// LevelNamed returns the level with a name, or 0 if there is none.
func LevelNamed(name string) int16 {
	for _, known := range levels {
		if known.name == name {
			return known.level
		}
	}
	return 0
}

// LevelBrings returns a description of what each known level adds, for the levels greater than from
// and at most to.
func LevelBrings(from, to int16) (news []string) {
	for _, known := range levels {
		if from < known.level && known.level <= to {
			news = append(news, known.brings)
		}
	}
	return news
}

// recordLevels holds the minimum level for writing each kind of record. Release 0.1.0 can read
// the kinds that are not listed.
var recordLevels = map[kind]int16{
	kindACL: Level43, kindVoters: Level43,
	kindTier: Level44, kindDeletedTopic: Level44, kindForgetTopic: Level44,
}

// RecordLevel returns the minimum level at which a record of this kind may be written.
func RecordLevel(r Record) int16 { return max(recordLevels[r.kind()], Level42) }

// Level returns the cluster's level of MetadataVersion.
func (i *Image) Level() int16 {
	level := max(i.Features[MetadataVersion], Level42)
	if i.Features[ACLVersion] > 0 {
		level = max(level, Level43) // the cluster enabled ACLs before MetadataVersion existed
	}
	return level
}

// NewestLevel returns the highest level that this release supports.
func NewestLevel() int16 { return levelNewest }
