package registry

import (
	"sync"
	"time"

	"odradek/internal/registry/store"
)

// memory is the state of a registry without a topic.
type memory struct {
	now func() time.Time

	mu    sync.Mutex
	state *store.State
}

// InMemory returns a registry that has no cluster, for simulations. It starts no goroutine, and gets
// the timestamps of schemas from now.
func InMemory(now func() time.Time) *Registry {
	return &Registry{memory: &memory{now: now, state: store.New(Languages)}, stop: func() {}}
}

func (m *memory) change(decide func(*store.State) ([]store.Record, error)) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	records, err := decide(m.state.Snapshot())
	for _, record := range records {
		if err == nil {
			err = m.state.Apply(record.Key, record.Value, m.now().UnixMilli())
		}
	}
	return err
}
