package apply

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/protocol/changes"
)

// unfinishedUndos returns the topics to which `odradek undo` has given a temporary name, each with an
// explanation. No file lists such a name.
func unfinishedUndos(ctx context.Context, client *kgo.Client) (map[string]string, error) {
	if can, err := changes.CanCall(ctx, client); !can {
		return nil, err
	}
	byNode, err := changes.CallAll[[]changes.KeptTopic](ctx, client, changes.OpKept, changes.KeptQuery{Live: true})
	if err != nil && !changes.IsUnsupported(err) {
		return nil, fmt.Errorf("list the topics that undo has renamed: %w", err)
	}
	reasons := map[string]string{}
	for _, topics := range byNode {
		for _, t := range topics {
			if t.LiveAs != "" && t.AwaitsAppend() {
				reasons[t.LiveAs] = "odradek undo --append has yet to append its records to " + t.DisplacedFrom
			} else if t.AwaitsReplace(time.Now()) {
				reasons[t.LiveAs] = fmt.Sprintf("odradek undo has recently restored it from %s; to keep it after %s, add it to the file", t.Name, time.UnixMilli(t.ExpiresMs).UTC().Format(time.RFC3339))
			}
		}
	}
	return reasons, nil
}
