// Package tiersize adds the size of a partition's records in the object store to the
// DescribeLogDirs response, whose own sizes cover only the local logs.
//
// The size is a tagged field of each replica of a tiered partition. Clients that don't know the
// field ignore it.
package tiersize

import (
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// tag identifies the tagged field. Its content is the size in bytes as an INT64.
const tag = 0x747362

// Attach adds the size to a replica of a response. Versions before 2 can't carry it.
func Attach(replica *kmsg.DescribeLogDirsResponseDirTopicPartition, bytes int64) {
	replica.UnknownTags.Set(tag, binary.BigEndian.AppendUint64(nil, uint64(bytes)))
}

// Attached returns the size that Attach added. ok is false if there is none.
func Attached(replica *kmsg.DescribeLogDirsResponseDirTopicPartition) (bytes int64, ok bool) {
	replica.UnknownTags.Each(func(key uint32, content []byte) {
		if key == tag && len(content) == 8 {
			bytes, ok = int64(binary.BigEndian.Uint64(content)), true
		}
	})
	return bytes, ok
}
