package restore

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"odradek/broker/record"
	"odradek/broker/tier/format"
	"odradek/broker/tier/store"
)

// findMisnamed finds the damaged objects that have the content of another segment, as after a wrong
// rename. It returns that segment's stem by the object's. Only its index can prove such a match.
func findMisnamed(ctx context.Context, s store.Store, source format.Partition, sizes map[string]int64, objects []*survivor) (map[string]string, error) {
	found := map[string]string{}
	indexed, _ := segmentNames(sizes, source, format.IndexSuffix)
	for _, object := range objects {
		if !object.damaged && !object.indexLost || object.Size < record.HeaderSize {
			continue
		}
		header, err := unlessDamaged(ctx, func() ([]byte, error) {
			header := make([]byte, record.HeaderSize)
			return header, store.GetRange(ctx, s, source.Prefix()+object.Stem+format.LogSuffix, 0, header)
		})
		if err != nil {
			return nil, err
		}
		base := offsetAt(header, 0)
		if base == object.Base {
			continue
		}
		prefix := fmt.Sprintf("%020d-", base)
		for i, _ := slices.BinarySearch(indexed, prefix); i < len(indexed) && strings.HasPrefix(indexed[i], prefix); i++ {
			matches, err := unlessDamaged(ctx, func() (bool, error) {
				index, err := format.LoadAnyIndex(ctx, s, source, indexed[i])
				if err != nil || index.Size() != object.Size {
					return false, err
				}
				_, err = format.VerifyChunks(ctx, s, source, object.Segment, index.Chunks)
				return err == nil, err
			})
			if err != nil {
				return nil, err
			} else if matches {
				found[object.Stem] = indexed[i]
				break
			}
		}
	}
	return found, nil
}
