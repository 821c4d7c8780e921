package backup

import (
	"context"
	"maps"
	"slices"
	"sync"

	"odradek/broker/metadata"
	"odradek/broker/protocol/backuprpc"
)

// collectSuspects returns the partitions in which a broker has found corruption that it could not
// mark in the store, so that their leaders may not know of it. If a broker does not respond, its
// findings are like corruption that no broker has found.
//
// It must precede the flush. Otherwise a mark that is stored between the two would be missed.
func (s *Service) collectSuspects(ctx context.Context, img *metadata.Image) map[partitionKey]bool {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	suspects := map[partitionKey]bool{}
	var mu sync.Mutex
	var calls sync.WaitGroup
	for _, node := range slices.Sorted(maps.Keys(img.Brokers)) {
		if !img.Alive(node) {
			continue
		}
		calls.Go(func() {
			keys, err := call[[]partitionKey](ctx, s, node, backuprpc.Suspects, struct{}{})
			if err != nil {
				s.cfg.Logger.Info("asking a broker for corrupt objects failed", "node", node, "error", err)
			}
			mu.Lock()
			defer mu.Unlock()
			for _, key := range keys {
				suspects[key] = true
			}
		})
	}
	calls.Wait()
	return suspects
}

func (s *Service) localSuspects(context.Context, struct{}) (keys []partitionKey, err error) {
	if s.cfg.Store == nil {
		return nil, nil
	}
	for _, p := range s.cfg.Suspects() {
		keys = append(keys, partitionKey{TopicID(p.TopicID), p.Index})
	}
	return keys, nil
}
