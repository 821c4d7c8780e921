// Package paging keeps the responses to cluster-wide queries below the 100 MiB that a client reads.
// Otherwise one tenant's state could make such a query fail for all tenants.
//
// A query for named items is split ([InParts]). ListGroups and ListTransactions name nothing, so
// they get a tagged field: in a request, it asks for a page and holds the first ID to list; in a
// response, it holds the first ID of the next page. Other brokers ignore it and list everything.
package paging

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// tag is the key of the tagged field.
	tag = 0x706167
	// pageBytes is the size at which a page ends.
	pageBytes = 8 << 20
	// entryBytes exceeds the encoded size of an entry, apart from the strings that a client chooses.
	entryBytes = 64
	// partItemsMax is the number of items in a request of InParts.
	partItemsMax = 1000
)

func idIn(tags *kmsg.Tags) (id string, found bool) {
	tags.Each(func(key uint32, value []byte) {
		if key == tag {
			id, found = string(value), true
		}
	})
	return id, found
}

// Cut returns the entries that a request asks for, and notes in the response where the next page
// starts. describe returns an entry's ID and the length of its other strings. Cut modifies entries.
func Cut[T any](entries []T, request, response *kmsg.Tags, describe func(T) (id string, bytes int)) []T {
	first, paged := idIn(request)
	if !paged {
		return entries
	}
	idOf := func(entry T) string {
		id, _ := describe(entry)
		return id
	}
	entries = slices.DeleteFunc(entries, func(entry T) bool { return idOf(entry) < first })
	slices.SortFunc(entries, func(a, b T) int { return strings.Compare(idOf(a), idOf(b)) })
	size := 0
	for i, entry := range entries {
		id, bytes := describe(entry)
		if size >= pageBytes {
			response.Set(tag, []byte(id))
			return entries[:i]
		}
		size += entryBytes + len(id) + bytes
	}
	return entries
}

// List requests all pages of a listing from all brokers. newRequest returns a request with the given
// tagged fields. read consumes a response, and returns its tagged fields and its error code.
func List[R kmsg.Response](ctx context.Context, client *kgo.Client, newRequest func(kmsg.Tags) kmsg.Request, read func(node int32, page R) (kmsg.Tags, int16)) error {
	from := func(id string) kmsg.Request {
		var tags kmsg.Tags
		tags.Set(tag, []byte(id))
		return newRequest(tags)
	}
	for _, shard := range client.RequestSharded(ctx, from("")) {
		for page, err := shard.Resp, shard.Err; ; {
			if err != nil {
				return err
			}
			tags, code := read(shard.Meta.NodeID, page.(R))
			if err := kerr.ErrorForCode(code); err != nil {
				return err
			}
			next, more := idIn(&tags)
			if !more {
				break
			}
			page, err = client.Broker(int(shard.Meta.NodeID)).RetriableRequest(ctx, from(next))
		}
	}
	return nil
}

// IsTooLarge reports whether a request failed because its response exceeds the client's limit.
// franz-go does not export that error.
func IsTooLarge(err error) bool {
	return err != nil && strings.Contains(err.Error(), "invalid large response size")
}

// InParts calls request with parts of items, and halves each part whose response is too large. It
// stops at the first other error, or if the response for a single item is too large.
func InParts[T any](items []T, request func(part []T) error) error {
	return inParts(items, partItemsMax, request)
}

func inParts[T any](items []T, size int, request func(part []T) error) error {
	for part := range slices.Chunk(items, size) {
		err := request(part)
		if IsTooLarge(err) {
			if len(part) == 1 {
				return fmt.Errorf("%v: %w", part[0], err)
			}
			err = inParts(part, (len(part)+1)/2, request)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// DescribeConfigs describes any number of resources.
func DescribeConfigs(ctx context.Context, client kmsg.Requestor, req *kmsg.DescribeConfigsRequest) (*kmsg.DescribeConfigsResponse, error) {
	all := kmsg.NewPtrDescribeConfigsResponse()
	err := InParts(req.Resources, func(part []kmsg.DescribeConfigsRequestResource) error {
		each := *req
		each.Resources = part
		resp, err := each.RequestWith(ctx, client)
		if err == nil {
			all.Resources = append(all.Resources, resp.Resources...)
		}
		return err
	})
	return all, err
}
