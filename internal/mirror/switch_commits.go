package mirror

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/metadata"
	"odradek/internal/mirror/follow"
)

// commitWatch finds the groups that commit only in transactions. Their offsets are committed together
// with their output, so a fence rejects both. Only the source's offsets topic shows how a group commits.
type commitWatch struct {
	client *kgo.Client
	topics topicSet // empty if the offsets topic is missing or may not be read

	mu            sync.Mutex
	next          offsetSet
	transactional map[string]bool
}

// watchCommits returns a watch of the commits from now on.
func watchCommits(ctx context.Context, client *kgo.Client) (w *commitWatch, err error) {
	w = &commitWatch{client: client, topics: topicSet{}, transactional: map[string]bool{}}
	request := kmsg.NewPtrMetadataRequest()
	request.Topics = []kmsg.MetadataRequestTopic{{Topic: new(metadata.GroupTopic)}}
	response, err := request.RequestWith(ctx, client)
	if err != nil {
		return nil, err
	}
	for _, topic := range response.Topics {
		w.topics[metadata.GroupTopic] = topicInfo{leaders: make([]int32, len(topic.Partitions))}
	}
	w.next, err = listOffsets(ctx, client, w.topics, lastStable)
	return w, err
}

// update reads the commits since the last call.
func (w *commitWatch) update(ctx context.Context) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	ends, err := listOffsets(ctx, w.client, w.topics, lastStable)
	if err != nil {
		return fmt.Errorf("source: %w", err)
	}
	for _, p := range ends.partitions() {
		for r, err := range follow.Records(ctx, w.client, p, w.next[p], ends[p]) {
			if errors.Is(err, kerr.TopicAuthorizationFailed) {
				w.topics = nil
				return nil
			} else if err != nil {
				return fmt.Errorf("source: %w", err)
			}
			var key kmsg.OffsetCommitKey
			if key.ReadFrom(r.Key) == nil && key.Version <= 1 && r.Value != nil { // later versions are other keys
				always, known := w.transactional[key.Group]
				w.transactional[key.Group] = r.Attrs.IsTransactional() && (always || !known)
			}
		}
		w.next[p] = ends[p]
	}
	return nil
}

func (w *commitWatch) isTransactional(group string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.transactional[group]
}
