package metadata

import (
	"crypto/sha256"
	"encoding/hex"
	"strings"
)

// storePrefix starts the mark of a broker that has an object store. The rest of the mark is the
// store's fingerprint. Like endpoints, it is encoded as a feature range, so that older releases
// preserve it (see endpointPrefix).
const storePrefix = "node/store/"

// StoreMark returns the mark with which a broker registers if it uses the object store at url. It
// covers only the store's location, because the URL's options may differ between nodes.
func StoreMark(url string) string {
	location, _, _ := strings.Cut(url, "?")
	sum := sha256.Sum256([]byte(strings.TrimRight(location, "/")))
	return storePrefix + hex.EncodeToString(sum[:8])
}

// Store returns a fingerprint of the broker's object store, or "" if it has none.
func (b *Broker) Store() string {
	for _, f := range b.Features {
		if fingerprint, ok := strings.CutPrefix(f.Name, storePrefix); ok {
			return fingerprint
		}
	}
	return ""
}

// Store returns the fingerprint of the cluster's object store, which is the one that more than half
// of the registered brokers with a store use. It returns "" if there is no such store.
func (i *Image) Store() string {
	users, total := map[string]int{}, 0
	for _, b := range i.Brokers {
		if store := b.Store(); store != "" {
			users[store]++
			total++
		}
	}
	for store, n := range users {
		if 2*n > total {
			return store
		}
	}
	return ""
}
