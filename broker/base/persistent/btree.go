package persistent

import "github.com/tidwall/btree"

// degree keeps the nodes of the B-tree at 15 entries or fewer. An update copies one node per level,
// so small nodes make updates cheap.
const degree = 8

// New returns an empty Map that orders its keys by compare.
func New[K, V any](compare func(a, b K) int) Map[K, V] {
	less := func(a, b entry[K, V]) bool { return compare(a.key, b.key) < 0 }
	return Map[K, V]{bTree[K, V]{btree.NewBTreeGOptions(less, btree.Options{Degree: degree, NoLocks: true})}}
}

// bTree implements tree with a copy-on-write B-tree.
type bTree[K, V any] struct {
	entries *btree.BTreeG[entry[K, V]]
}

type entry[K, V any] struct {
	value V // first, so that an empty V needs no padding
	key   K
}

func (t bTree[K, V]) len() int { return t.entries.Len() }

func (t bTree[K, V]) get(key K) (V, bool) {
	e, ok := t.entries.Get(entry[K, V]{key: key})
	return e.value, ok
}

func (t bTree[K, V]) at(index int) (K, V) {
	e, _ := t.entries.GetAt(index)
	return e.key, e.value
}

func (t bTree[K, V]) floor(limit K) (key K, value V, ok bool) {
	t.entries.Descend(entry[K, V]{key: limit}, func(e entry[K, V]) bool {
		key, value, ok = e.key, e.value, true
		return false
	})
	return key, value, ok
}

func (t bTree[K, V]) ceiling(limit K, inclusive bool) (key K, value V, ok bool) {
	pivot := entry[K, V]{key: limit}
	t.entries.Ascend(pivot, func(e entry[K, V]) bool {
		if inclusive || t.entries.Less(pivot, e) {
			key, value, ok = e.key, e.value, true
		}
		return !ok
	})
	return key, value, ok
}

func (t bTree[K, V]) with(key K, value V) tree[K, V] {
	next := t.fork()
	next.entries.Set(entry[K, V]{value, key})
	return next
}

func (t bTree[K, V]) without(key K) tree[K, V] {
	next := t.fork()
	next.entries.Delete(entry[K, V]{key: key})
	return next
}

// fork returns a copy that may be modified until it is published.
func (t bTree[K, V]) fork() bTree[K, V] {
	// The B-tree's Copy method writes to its receiver, to make the original copy-on-write too. Our
	// original is never updated and may have concurrent readers, so call Copy on a private copy of
	// the tree's header.
	header := *t.entries
	return bTree[K, V]{header.Copy()}
}
