package format

import (
	"fmt"
	"math/rand/v2"
	"net/url"
	"regexp"
	"strconv"

	"odradek/broker/metadata"
)

// The suffixes of a partition's objects.
const (
	LogSuffix      = ".log"
	IndexSuffix    = ".index"
	PageSuffix     = ".page"
	ManifestSuffix = ".manifest"
)

// ClusterPrefix returns the prefix of all objects that a cluster writes.
func ClusterPrefix(clusterID string) string { return url.PathEscape(clusterID) + "/" }

// TopicPrefix returns the prefix of a topic's objects.
func TopicPrefix(clusterID string, topicID metadata.UUID) string {
	return ClusterPrefix(clusterID) + metadata.FormatID(topicID) + "/"
}

// Partition identifies a partition in a store.
type Partition struct {
	ClusterID string
	TopicID   metadata.UUID
	Index     int32
}

// Prefix returns the prefix of the partition's objects. An object's key is the prefix followed by
// its name.
func (p Partition) Prefix() string {
	return TopicPrefix(p.ClusterID, p.TopicID) + strconv.Itoa(int(p.Index)) + "/"
}

// NewStem returns a new name without its suffix.
func NewStem(number int64, leaderEpoch int32) string {
	return fmt.Sprintf("%020d-%d-%016x", number, leaderEpoch, rand.Uint64())
}

// Name is the parsed name of an object.
type Name struct {
	Number      int64
	LeaderEpoch int32
	Suffix      string
}

var namePattern = regexp.MustCompile(`^(\d{20})-(\d+)-[0-9a-f]{16}(\.(?:log|index|page|manifest))$`)

// ParseName parses an object's name. ok is false if this package did not generate it.
func ParseName(name string) (parsed Name, ok bool) {
	parts := namePattern.FindStringSubmatch(name)
	if parts == nil {
		return Name{}, false
	}
	number, numberErr := strconv.ParseInt(parts[1], 10, 64)
	epoch, epochErr := strconv.ParseInt(parts[2], 10, 32)
	return Name{number, int32(epoch), parts[3]}, numberErr == nil && epochErr == nil
}

// hasSuffix reports whether name is the valid name of an object with the given suffix.
func hasSuffix(name, suffix string) bool {
	parsed, ok := ParseName(name)
	return ok && parsed.Suffix == suffix
}
