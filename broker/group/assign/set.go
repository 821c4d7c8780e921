package assign

import "slices"

// Set is a set of numbered elements grouped by key, such as partitions by topic or tasks by
// subtopology. Invariant: each list is sorted and not empty.
type Set[K comparable] map[K][]int32

// SetOf turns lists into a Set, and sorts them in place. Use it for a client's lists: Add takes
// quadratic time if the elements arrive in descending order.
func SetOf[K comparable](lists map[K][]int32) Set[K] {
	for key, list := range lists {
		slices.Sort(list)
		if lists[key] = slices.Compact(list); len(list) == 0 {
			delete(lists, key)
		}
	}
	return lists
}

// Count returns the number of elements.
func (s Set[K]) Count() (n int) {
	for _, list := range s {
		n += len(list)
	}
	return n
}

// Has reports whether s contains an element.
func (s Set[K]) Has(key K, index int32) bool {
	_, found := slices.BinarySearch(s[key], index)
	return found
}

// Add inserts an element.
func (s Set[K]) Add(key K, index int32) {
	if at, found := slices.BinarySearch(s[key], index); !found {
		s[key] = slices.Insert(s[key], at, index)
	}
}

// Equal reports whether two sets have the same elements.
func (s Set[K]) Equal(other Set[K]) bool {
	if len(s) != len(other) {
		return false
	}
	for key, list := range s {
		if !slices.Equal(list, other[key]) {
			return false
		}
	}
	return true
}

// With returns the union of s and other.
func (s Set[K]) With(other Set[K]) Set[K] {
	both := make(Set[K], len(s)+len(other))
	for _, set := range []Set[K]{s, other} {
		for key, list := range set {
			both[key] = slices.Concat(both[key], list)
		}
	}
	return SetOf(both)
}

// Split divides s into the elements that are also in other and those that are not.
func (s Set[K]) Split(other Set[K]) (common, rest Set[K]) {
	common, rest = Set[K]{}, Set[K]{}
	for key, list := range s {
		var in, out []int32
		for _, index := range list {
			if other.Has(key, index) {
				in = append(in, index)
			} else {
				out = append(out, index)
			}
		}
		if len(in) > 0 {
			common[key] = in
		}
		if len(out) > 0 {
			rest[key] = out
		}
	}
	return common, rest
}

// Overlaps reports whether the sets have an element in common.
func (s Set[K]) Overlaps(other Set[K]) bool {
	for key, list := range s {
		if slices.ContainsFunc(list, func(index int32) bool { return other.Has(key, index) }) {
			return true
		}
	}
	return false
}
