// Package persistent provides an immutable sorted map whose versions share their unchanged parts.
package persistent

import "iter"

// Map is an immutable sorted map, safe for concurrent use. Lookups, updates and each step of an
// iteration take logarithmic time. The zero Map is empty and can be read, but only a Map from [New]
// can be extended.
type Map[K, V any] struct {
	tree tree[K, V]
}

// tree hides the B-tree from the compiler. Go compiles all methods of an instantiated type again in
// every package that can reach the type, even through an unexported field. With a concrete type
// here, each package that imports broker/metadata takes about six more seconds to compile.
//
// No method takes a callback, because a callback that is passed through an interface is allocated.
type tree[K, V any] interface {
	len() int
	get(key K) (V, bool)
	at(index int) (K, V)
	floor(limit K) (K, V, bool)
	// ceiling returns the first entry from limit on, or after limit if it is not inclusive.
	ceiling(limit K, inclusive bool) (K, V, bool)
	with(key K, value V) tree[K, V]
	without(key K) tree[K, V]
}

// With returns a Map in which key has value.
func (m Map[K, V]) With(key K, value V) Map[K, V] { return Map[K, V]{m.tree.with(key, value)} }

// Without returns a Map that does not contain key.
func (m Map[K, V]) Without(key K) Map[K, V] {
	if !m.Has(key) {
		return m
	}
	return Map[K, V]{m.tree.without(key)}
}

// Len returns the number of entries.
func (m Map[K, V]) Len() int {
	if m.tree == nil {
		return 0
	}
	return m.tree.len()
}

// Get returns the value of key, or the zero value if there is none.
func (m Map[K, V]) Get(key K) (value V) {
	if m.tree != nil {
		value, _ = m.tree.get(key)
	}
	return value
}

// Has reports whether the Map contains key.
func (m Map[K, V]) Has(key K) (ok bool) {
	if m.tree != nil {
		_, ok = m.tree.get(key)
	}
	return ok
}

// Floor returns the entry with the greatest key that is not greater than limit.
func (m Map[K, V]) Floor(limit K) (key K, value V, ok bool) {
	if m.tree == nil {
		return key, value, false
	}
	return m.tree.floor(limit)
}

// All returns the entries in ascending order.
func (m Map[K, V]) All() iter.Seq2[K, V] {
	return func(yield func(K, V) bool) {
		for i := range m.Len() {
			if !yield(m.tree.at(i)) {
				return
			}
		}
	}
}

// From returns the entries whose keys are not less than first, in ascending order.
func (m Map[K, V]) From(first K) iter.Seq2[K, V] {
	return func(yield func(K, V) bool) {
		if m.tree == nil {
			return
		}
		key, value, ok := m.tree.ceiling(first, true)
		for ok && yield(key, value) {
			key, value, ok = m.tree.ceiling(key, false)
		}
	}
}

// Keys returns the keys in ascending order.
func (m Map[K, V]) Keys() iter.Seq[K] {
	return func(yield func(K) bool) {
		m.All()(func(key K, _ V) bool { return yield(key) })
	}
}

// Values returns the values in the order of their keys.
func (m Map[K, V]) Values() iter.Seq[V] {
	return func(yield func(V) bool) {
		m.All()(func(_ K, value V) bool { return yield(value) })
	}
}
