// Package multimap provides a map from a key to a set of values, for use as a secondary index.
package multimap

// Map holds a set of values for each key. Invariant: no set is empty, so that the keys of the map
// are exactly those that have a value.
type Map[K, V comparable] map[K]map[V]struct{}

// Add puts a value into the set of a key.
func (m Map[K, V]) Add(key K, value V) {
	if m[key] == nil {
		m[key] = map[V]struct{}{}
	}
	m[key][value] = struct{}{}
}

// Remove takes a value out of the set of a key, if it is there.
func (m Map[K, V]) Remove(key K, value V) {
	delete(m[key], value)
	if len(m[key]) == 0 {
		delete(m, key)
	}
}
