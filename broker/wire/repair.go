package wire

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// repairTag is the number of the tagged field that MarkRepair adds to a Fetch request. In a
// partition of the response, it holds FetchPartition.ReplacedLogs: names that each end in a slash.
const repairTag = 0x726570

// MarkRepair tags a Fetch request as coming from a node that is repairing its own replica. The
// request must have version 12 or later and no replica ID.
//
// A receiver that supports the tag requires the permissions of a follower. It serves the request
// from any replica, up to the log end offset, and verifies the records first. If the offset is in a
// damaged range, it returns CORRUPT_MESSAGE, and puts the end of that range in the diverging
// epoch's end offset field. If the request has a positive current leader epoch, only the leader of
// that epoch serves it.
//
// A receiver that does not support the tag treats the request as a consumer's fetch, which has no
// effect on replication.
//
// The request is for the records of one of the logs that ReplacedLogsOf has returned, or of the
// current log if replacedLog is empty. The receiver treats missing offsets like damaged ones. It
// returns INCONSISTENT_TOPIC_ID instead of records that may belong to another topic.
func MarkRepair(req *kmsg.FetchRequest, replacedLog string) {
	req.UnknownTags.Set(repairTag, []byte(replacedLog))
}

// RepairSourceOf returns the log that MarkRepair has named.
func RepairSourceOf(req *kmsg.FetchRequest) string { return repairField(&req.UnknownTags) }

// ReplacedLogsOf returns the names of the earlier logs of a partition that the sender has set aside.
// Only the response to a repair fetch from the current log has them.
func ReplacedLogsOf(p *kmsg.FetchResponseTopicPartition) []string {
	return strings.FieldsFunc(repairField(&p.UnknownTags), func(r rune) bool { return r == '/' })
}

func repairField(tags *kmsg.Tags) (content string) {
	tags.Each(func(tag uint32, value []byte) {
		if tag == repairTag {
			content = string(value)
		}
	})
	return content
}

// IsRepair reports whether MarkRepair has marked a request.
func IsRepair(req *kmsg.FetchRequest) (marked bool) {
	req.UnknownTags.Each(func(tag uint32, _ []byte) { marked = marked || tag == repairTag })
	return marked
}
