package remote

import (
	"cmp"
	"fmt"
	"strings"
)

// Partition identifies a partition by topic name and index.
type Partition struct {
	Topic string
	Index int32
}

func (p Partition) String() string { return fmt.Sprintf("%s-%d", p.Topic, p.Index) }

// ComparePartitions orders partitions by topic, then by index.
func ComparePartitions(a, b Partition) int {
	return cmp.Or(strings.Compare(a.Topic, b.Topic), cmp.Compare(a.Index, b.Index))
}
