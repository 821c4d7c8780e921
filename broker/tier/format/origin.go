package format

import (
	"strings"

	"odradek/broker/config"
	"odradek/broker/metadata"
)

// Origin is what a manifest records about its cluster and topic, for a restore whose backup is older
// than the manifest. The first release with tiered storage did not write these fields.
type Origin struct {
	// Series is the ID of the cluster's backup series. It distinguishes clusters that have the same
	// cluster ID, and is empty before the cluster's first backup.
	Series string `json:"series,omitempty"`
	// Partitions is the number of the topic's partitions.
	Partitions int32 `json:"partitions,omitempty"`
}

// SeriesID returns the ID of a cluster's backup series, or "" before its first backup. If several
// brokers have proposed one, the first counts.
func SeriesID(img *metadata.Image) string {
	first, _, _ := strings.Cut(img.Config(metadata.ConfigResource{Type: metadata.ResourceBroker})[config.BackupSeries], ",")
	return first
}
