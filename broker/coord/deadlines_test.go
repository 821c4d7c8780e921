package coord

import (
	"maps"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	_ "odradek/broker/base/steady"
)

func TestDeadlinesAgreeWithMap(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var d Deadlines
		model := map[string]time.Time{}
		keys := rapid.StringMatching("[a-m]")
		times := rapid.Map(rapid.Int64Range(1, 20), time.UnixMilli)
		t.Repeat(map[string]func(*rapid.T){
			"set": func(t *rapid.T) {
				key, at := keys.Draw(t, "key"), times.Draw(t, "at")
				d.Set(key, at)
				model[key] = at
			},
			"set if earlier": func(t *rapid.T) {
				key, at := keys.Draw(t, "key"), times.Draw(t, "at")
				d.SetIfEarlier(key, at)
				if before, ok := model[key]; !ok || at.Before(before) {
					model[key] = at
				}
			},
			"delete": func(t *rapid.T) {
				key := keys.Draw(t, "key")
				d.Delete(key)
				delete(model, key)
			},
			"": func(t *rapid.T) {
				now := times.Draw(t, "now")
				due := slices.DeleteFunc(slices.Sorted(maps.Keys(model)), func(key string) bool { return model[key].After(now) })
				if got := d.Due(now); !slices.Equal(got, due) {
					t.Fatalf("due keys: got %v, want %v", got, due)
				}
				var first time.Time
				if len(model) > 0 {
					first = slices.MinFunc(slices.Collect(maps.Values(model)), time.Time.Compare)
				}
				if got := d.First(); !got.Equal(first) {
					t.Fatalf("first deadline: got %v, want %v", got, first)
				}
			},
		})
	})
}
