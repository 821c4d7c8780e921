package wire

import "github.com/twmb/franz-go/pkg/kmsg"

// repairTag is the number of a tagged field of Fetch, without content.
const repairTag = 0x726570

// MarkRepair marks a Fetch request, of version 12 or later and without a replica ID, as that of a
// node that repairs its replica.
//
// A node that knows the mark requires the permissions of a follower, reads from any replica up to
// its log end, and verifies the records first. If the offset is in a damaged range, it returns
// CORRUPT_MESSAGE with the end of that range in the diverging epoch's end offset. Any other node
// treats the request as a consumer's, which has no effect on replication.
func MarkRepair(req *kmsg.FetchRequest) { req.UnknownTags.Set(repairTag, nil) }

// IsRepair reports whether MarkRepair has marked a request.
func IsRepair(req *kmsg.FetchRequest) (marked bool) {
	req.UnknownTags.Each(func(tag uint32, _ []byte) { marked = marked || tag == repairTag })
	return marked
}
