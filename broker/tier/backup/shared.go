package backup

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"

	"odradek/broker/metadata"
	"odradek/broker/protocol/backuprpc"
	"odradek/broker/tier/store"
)

// findRequest is the body of backuprpc.Find.
type findRequest struct {
	Series Series `json:"series"`
	Name   Name   `json:"name"`
}

// findLocal reports whether this broker's store has a backup.
func (s *Service) findLocal(ctx context.Context, req findRequest) (found bool, err error) {
	if s.cfg.Store == nil {
		return false, errNoStore
	}
	body, err := s.cfg.Store.Get(ctx, req.Series.Prefix()+string(req.Name), 0, 1)
	if errors.Is(err, store.ErrNotFound) {
		return false, nil
	} else if err != nil {
		return false, err
	}
	return true, body.Close()
}

// findUnshared returns the live brokers that have this broker's store URL, but don't find one of its
// backups. The same URL can name a directory on each machine's own disk, or a bucket at each broker's
// own endpoint. A broker that fails to respond is no evidence of that.
func (s *Service) findUnshared(ctx context.Context, img *metadata.Image, req findRequest) (nodes []int32) {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	var mu sync.Mutex
	var calls sync.WaitGroup
	for _, node := range slices.Sorted(maps.Keys(img.Brokers)) {
		if node == s.cfg.NodeID || !img.Alive(node) || img.Brokers[node].Store() == "" || !s.sharesStore(node) {
			continue
		}
		calls.Go(func() {
			if found, err := call[bool](ctx, s, node, backuprpc.Find, req); err != nil || found {
				return
			}
			if found, _ := s.findLocal(ctx, req); found { // otherwise the object was deleted
				mu.Lock()
				defer mu.Unlock()
				nodes = append(nodes, node)
			}
		})
	}
	calls.Wait()
	slices.Sort(nodes)
	return nodes
}
