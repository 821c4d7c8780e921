package restore_test

import (
	"slices"
	"strings"
	"testing"

	"odradek/broker/tier/format"
	"odradek/broker/tier/restore"
	"odradek/broker/tier/store"
	"odradek/broker/tier/tiertest"
)

func flipBit(t *testing.T, s store.Store, key string) {
	tiertest.Edit(t, s, key, func(content []byte) []byte {
		content[len(content)/2] ^= 1
		return content
	})
}

func TestCopyWithinOneStoreIsVerified(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := &store.Memory{}
		source, _ := startSource(t, s)
		stop(t, source)
		segment := tiertest.Keys(t, s, "", format.LogSuffix)[1]
		flipBit(t, s, segment)
		c := tiertest.Start(t, s)
		result, err := mustPlan(t, s, c, restore.Options{}).Execute(t.Context(), restore.Target{Client: c.Client})
		must(t, err)
		wantText(t, result.Failures, "topic orders", segment, "--allow-missing")

		flipBit(t, s, segment) // repairs the source, but not its copy
		mustRestore(t, s, c, restore.Options{})
		c.WantRecords("orders", 0, "0:a", "1:b", "2:c")
		wantIntact(t, s, c)
	})
}

func TestRerunReplacesDamagedCopies(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := &tiertest.Store{}
		source, series := startSource(t, s)
		stop(t, source)
		c := tiertest.Start(t, s)
		s.Intercept(func(operation, key string) error {
			if operation == "put" && strings.HasSuffix(key, format.ManifestSuffix) {
				return errInjected
			}
			return nil
		})
		_, err := mustPlan(t, s, c, restore.Options{}).Execute(t.Context(), restore.Target{Client: c.Client})
		wantError(t, err, errInjected.Error())
		s.Intercept(nil)
		for i, suffix := range []string{format.LogSuffix, format.IndexSuffix} {
			copies := slices.DeleteFunc(tiertest.Keys(t, s, "", suffix), func(key string) bool { return strings.HasPrefix(key, series.ClusterID) })
			flipBit(t, s, copies[i])
		}
		mustRestore(t, s, c, restore.Options{})
		c.WantRecords("orders", 0, "0:a", "1:b", "2:c")
		wantIntact(t, s, c)
	})
}
