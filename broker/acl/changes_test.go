package acl

import (
	"log/slog"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
	"pgregory.net/rapid"

	"odradek/broker/metadata"
)

// Deltas are sometimes skipped, as by a caller that applies only the latest image.
func TestAuthorizerFollowsDeltas(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		options := Options{AllowUnlisted: rapid.Bool().Draw(t, "allow unlisted")}
		if rapid.Bool().Draw(t, "super") {
			options.SuperUsers = []Principal{{"User", "bob"}}
		}
		authorizer := NewAuthorizer(options, slog.New(slog.DiscardHandler))
		pool := rapid.SampledFrom(rapid.SliceOfN(rapid.Custom(genACL), 1, 12).Draw(t, "ACLs"))
		image := metadata.NewImage()
		for range rapid.IntRange(1, 12).Draw(t, "batches") {
			batch := metadata.Batch{BaseVersion: image.Version}
			for _, acl := range rapid.SliceOfN(pool, 1, 4).Draw(t, "changed") {
				batch.Records = append(batch.Records, &metadata.ACLRecord{ACL: acl, Remove: rapid.Bool().Draw(t, "remove")})
			}
			next, delta, err := image.Apply(batch)
			if err != nil {
				t.Fatal(err)
			}
			if image = next; !delta.ACLs || rapid.IntRange(0, 5).Draw(t, "skip") == 5 {
				continue
			}
			authorizer.Apply(image, delta)
			table, reference := authorizer.table.Load(), naiveAuthorizer{options, slices.Collect(image.AllACLs())}
			for range 10 {
				a := genAction(t)
				if got, want := table.Decide(a).Allowed, reference.allowed(a); got != want {
					t.Fatalf("%+v: allowed = %t, want %t", a, got, want)
				}
				if got, want := table.DecideAny(a), reference.allowedAny(a); got != want {
					t.Fatalf("%+v: allowed for any resource = %t, want %t", a, got, want)
				}
			}
			if got, want := table.subjects.Len(), Compile(options, slices.Collect(image.AllACLs())).subjects.Len(); got != want {
				t.Fatalf("the table has %d principals, want %d", got, want)
			}
		}
	})
}

func TestSelectMatchesAScan(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		image, like := imageOf(t, rapid.SliceOfN(rapid.Custom(genACL), 0, 30).Draw(t, "ACLs")), genACL(t)
		filter := Filter{
			ResourceType: like.ResourceType, ResourceName: &like.ResourceName,
			PatternType: kmsg.ACLResourcePatternType(rapid.IntRange(1, 4).Draw(t, "pattern type")),
			Operation:   kmsg.ACLOperationAny, Permission: kmsg.ACLPermissionTypeAny,
		}
		want := slices.DeleteFunc(slices.Collect(image.AllACLs()), func(acl metadata.ACL) bool { return !filter.Matches(&acl) })
		if got := filter.Select(image); !slices.Equal(got, want) {
			t.Fatalf("Select = %v, want %v", got, want)
		}
	})
}
