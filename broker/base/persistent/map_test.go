package persistent

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"testing"

	"pgregory.net/rapid"

	_ "odradek/broker/base/steady"
)

func TestEveryVersionKeepsItsContents(t *testing.T) {
	type version struct {
		got  Map[int, int]
		want map[int]int
	}
	rapid.Check(t, func(t *rapid.T) {
		versions := []version{{New[int, int](cmp.Compare), map[int]int{}}}
		for step := range rapid.IntRange(1, 30).Draw(t, "steps") {
			base := versions[rapid.IntRange(0, len(versions)-1).Draw(t, "base")]
			next := version{base.got, maps.Clone(base.want)}
			first, remove := rapid.IntRange(0, 300).Draw(t, "first"), rapid.Bool().Draw(t, "remove")
			for n := range rapid.IntRange(1, 200).Draw(t, "keys") {
				if key := first + 2*n; remove {
					next.got = next.got.Without(key)
					delete(next.want, key)
				} else {
					next.got, next.want[key] = next.got.With(key, step), step
				}
			}
			versions = append(versions, next)
		}
		probe := rapid.IntRange(-1, 700).Draw(t, "probe")
		for n, v := range versions {
			keys := slices.Sorted(maps.Keys(v.want))
			if !maps.Equal(maps.Collect(v.got.All()), v.want) || !slices.Equal(slices.Collect(v.got.Keys()), keys) || v.got.Len() != len(keys) {
				t.Fatalf("version %d has %v, want %v", n, maps.Collect(v.got.All()), v.want)
			}
			at, found := slices.BinarySearch(keys, probe)
			if v.got.Has(probe) != found || v.got.Get(probe) != v.want[probe] {
				t.Fatalf("version %d: Get(%d) = %d, want %d", n, probe, v.got.Get(probe), v.want[probe])
			}
			if got := slices.Sorted(maps.Keys(maps.Collect(v.got.From(probe)))); !slices.Equal(got, keys[at:]) {
				t.Fatalf("version %d: From(%d) = %v, want %v", n, probe, got, keys[at:])
			}
			if !found {
				at--
			}
			if got, _, ok := v.got.Floor(probe); ok != (at >= 0) || ok && got != keys[at] {
				t.Fatalf("version %d: Floor(%d) = %d, %t; the keys are %v", n, probe, got, ok, keys)
			}
		}
	})
}

// The race detector reports a write to the shared version.
func TestOneVersionCanBeExtendedConcurrently(t *testing.T) {
	base := New[int, int](cmp.Compare).With(0, 0)
	var writers sync.WaitGroup
	for n := 1; n <= 4; n++ {
		writers.Go(func() {
			if got := base.With(n, n).Len(); got != 2 {
				t.Errorf("the extended map has %d entries, want 2", got)
			}
		})
	}
	writers.Wait()
}
