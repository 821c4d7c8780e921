package records

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/cmd/internal/cli/remote"
)

// unknownTopicIDsMax is how often in a row a broker may not know a topic's ID. A new topic's ID is
// unknown briefly, and that of a deleted topic permanently.
const unknownTopicIDsMax = 5

// fetchErrors classifies the errors of a client with kgo.KeepRetryableFetchErrors.
type fetchErrors struct {
	// unreadable has the partitions whose leader failed to read records, and has sent none since.
	unreadable      map[string]error
	unknownTopicIDs int
}

// observe returns an error that retrying can't resolve.
func (f *fetchErrors) observe(fetches kgo.Fetches) (permanent error) {
	fetches.EachPartition(func(p kgo.FetchTopicPartition) {
		name := fmt.Sprintf("%s-%d", p.Topic, p.Partition)
		switch err := p.Err; {
		case err == nil:
			delete(f.unreadable, name)
			f.unknownTopicIDs = 0
		case errors.Is(err, kerr.KafkaStorageError), errors.Is(err, kerr.CorruptMessage):
			f.unreadable[name] = err
		case errors.Is(err, kerr.UnknownTopicID):
			if f.unknownTopicIDs++; f.unknownTopicIDs > unknownTopicIDsMax {
				permanent = err
			}
		case !kerr.IsRetriable(err) && !errors.Is(err, context.DeadlineExceeded) && !remote.IsTransient(err):
			permanent = err
		}
	})
	return permanent
}

// unread returns an error if records may remain that a leader could not read.
func (f *fetchErrors) unread() error {
	names := slices.Sorted(maps.Keys(f.unreadable))
	if len(names) == 0 {
		return nil
	}
	return fmt.Errorf("%s: the next records can't be read; run odradek doctor: %w", strings.Join(names, ", "), f.unreadable[names[0]])
}
