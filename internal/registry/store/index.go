package store

import (
	"cmp"
	"iter"
	"math"
	"strings"
	"uuid"

	"github.com/tidwall/btree"
)

// index holds all versions in several B-trees, one for each key that requests search by. Every
// operation takes logarithmic time plus the size of its result, and a copy takes constant time.
type index struct {
	bySubject *btree.BTreeG[*Version] // by subject and number
	byID      *btree.BTreeG[*Version] // by context, ID, subject and number
	byGUID    *btree.BTreeG[*Version] // by GUID, context and age
	links     *btree.BTreeG[link]     // by target and referrer
}

// link records that the version referrer has a reference to version number of subject. The
// referenced version need not exist.
type link struct {
	subject  string
	number   int
	referrer *Version
}

func newTree[T any](compare func(a, b T) int) *btree.BTreeG[T] {
	less := func(a, b T) bool { return compare(a, b) < 0 }
	return btree.NewBTreeGOptions(less, btree.Options{NoLocks: true})
}

func compareVersions(a, b *Version) int {
	return cmp.Or(strings.Compare(a.Subject, b.Subject), cmp.Compare(a.Number, b.Number))
}

func newIndex() index {
	return index{
		bySubject: newTree(compareVersions),
		byID: newTree(func(a, b *Version) int {
			return cmp.Or(strings.Compare(a.context, b.context), cmp.Compare(a.ID, b.ID), compareVersions(a, b))
		}),
		byGUID: newTree(func(a, b *Version) int {
			if a.GUID != b.GUID {
				return strings.Compare(string(a.GUID[:]), string(b.GUID[:]))
			}
			return cmp.Or(strings.Compare(a.context, b.context), cmp.Compare(a.serial, b.serial))
		}),
		links: newTree(func(a, b link) int {
			return cmp.Or(strings.Compare(a.subject, b.subject), cmp.Compare(a.number, b.number), compareVersions(a.referrer, b.referrer))
		}),
	}
}

func (x *index) copy() index {
	return index{x.bySubject.Copy(), x.byID.Copy(), x.byGUID.Copy(), x.links.Copy()}
}

// put adds a version, or replaces the one with the same subject and number.
func (x *index) put(v *Version) {
	x.remove(v.Subject, v.Number)
	x.bySubject.Set(v)
	x.byID.Set(v)
	x.byGUID.Set(v)
	for _, r := range v.References {
		x.links.Set(link{r.Target(v.Subject), r.Version, v})
	}
}

func (x *index) remove(subject string, number int) {
	v := x.version(subject, number)
	if v == nil {
		return
	}
	x.bySubject.Delete(v)
	x.byID.Delete(v)
	x.byGUID.Delete(v)
	for _, r := range v.References {
		x.links.Delete(link{r.Target(v.Subject), r.Version, v})
	}
}

// version returns a version, even if it is soft-deleted, or nil if it does not exist.
func (x *index) version(subject string, number int) *Version {
	v, _ := x.bySubject.Get(&Version{Subject: subject, Number: number})
	return v
}

// ascend iterates over the items starting at first, and stops at the first item that does not
// match.
func ascend[T any](tree *btree.BTreeG[T], first T, matches func(T) bool) iter.Seq[T] {
	return func(yield func(T) bool) {
		tree.Ascend(first, func(item T) bool { return matches(item) && yield(item) })
	}
}

// oldestFirst iterates over the versions of a subject, including deleted ones.
func (x *index) oldestFirst(subject string) iter.Seq[*Version] {
	first := &Version{Subject: subject, Number: math.MinInt}
	return ascend(x.bySubject, first, func(v *Version) bool { return v.Subject == subject })
}

// newestFirst is oldestFirst in reverse.
func (x *index) newestFirst(subject string) iter.Seq[*Version] {
	return func(yield func(*Version) bool) {
		last := &Version{Subject: subject, Number: math.MaxInt}
		x.bySubject.Descend(last, func(v *Version) bool { return v.Subject == subject && yield(v) })
	}
}

// withPrefix iterates over the versions of the subjects whose qualified names start with prefix.
func (x *index) withPrefix(prefix string) iter.Seq[*Version] {
	first := &Version{Subject: prefix, Number: math.MinInt}
	return ascend(x.bySubject, first, func(v *Version) bool { return strings.HasPrefix(v.Subject, prefix) })
}

func (x *index) withID(context string, id int) iter.Seq[*Version] {
	first := &Version{context: context, ID: id, Number: math.MinInt}
	return ascend(x.byID, first, func(v *Version) bool { return v.context == context && v.ID == id })
}

// withGUID iterates over the versions with a GUID, in all contexts. The default context is first.
func (x *index) withGUID(guid uuid.UUID) iter.Seq[*Version] {
	return ascend(x.byGUID, &Version{GUID: guid}, func(v *Version) bool { return v.GUID == guid })
}

// lastWithContent returns the most recently written version in a context whose content equals c, or
// nil. Equal GUIDs are not enough: see [Content.equal].
func (x *index) lastWithContent(context string, c *Content) (found *Version) {
	last := &Version{GUID: c.GUID(), context: context, serial: math.MaxInt64}
	x.byGUID.Descend(last, func(v *Version) bool {
		if v.GUID != last.GUID || v.context != context {
			return false
		}
		if v.equal(c) {
			found = v
		}
		return found == nil
	})
	return found
}

// referrers iterates over the versions that refer to v and pass the filter.
func (x *index) referrers(v *Version, filter Filter) iter.Seq[*Version] {
	return func(yield func(*Version) bool) {
		first := link{v.Subject, v.Number, &Version{Number: math.MinInt}}
		for l := range ascend(x.links, first, func(l link) bool { return l.subject == v.Subject && l.number == v.Number }) {
			if filter.includes(l.referrer.Deleted) && !yield(l.referrer) {
				return
			}
		}
	}
}

// firstOf returns the first version that matches, or nil. A nil function matches every version.
func firstOf(versions iter.Seq[*Version], matches func(*Version) bool) *Version {
	for v := range versions {
		if matches == nil || matches(v) {
			return v
		}
	}
	return nil
}
