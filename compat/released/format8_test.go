package released

import (
	"context"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/testutil"
	"odradek/broker/metadata"
	"odradek/broker/protocol/changes"
	"odradek/broker/protocol/kept"
)

// This file writes and tests what format 8 adds: topic IDs in committed offsets, the neutral name
// of a renamed topic, and the record that such a topic has been appended.

// releasesWithAppends lists the releases whose archives have them.
var releasesWithAppends = []string{"fbe21066"}

const appendedTopic = "appended"

// fillFormat8 records an append. It does not delete the renamed topic afterwards, as the command
// does, because a deleted topic would expire as the archives age.
func fillFormat8(ctx context.Context, t *testing.T, address string) {
	t.Helper()
	cl, err := client(address)
	testutil.Must(t, err)
	defer cl.Close()
	replace(ctx, t, cl, address, appendedTopic)
	_, err = changes.CallAny[any](ctx, cl, changes.OpAppended, changes.Target{TopicID: renamedFrom(ctx, t, cl, appendedTopic).ID})
	testutil.Must(t, err)
}

func TestDataOfReleasesKeepsAppendsAndTopicIDsOfOffsets(t *testing.T) {
	for _, release := range releasesWithAppends {
		for _, state := range []string{"clean", "killed"} {
			t.Run(release+" "+state, func(t *testing.T) {
				t.Parallel()
				dir := t.TempDir()
				unpack(t, filepath.Join("testdata", release, state+".tar.zst"), dir)
				address, stop := serve(t, dir, true)
				defer stop()
				ctx, cancel := context.WithTimeout(t.Context(), requestTimeout)
				defer cancel()
				cl, err := client(address, kgo.ConsumeTopics(metadata.GroupTopic))
				testutil.Must(t, err)
				defer cl.Close()
				topics, err := kadm.NewClient(cl).ListTopics(ctx)
				testutil.Must(t, err)

				for name, appended := range map[string]bool{replacedTopic: false, appendedTopic: true} {
					got, successor := renamedFrom(ctx, t, cl, name), metadata.FormatID(metadata.UUID(topics[name].ID))
					if !strings.HasPrefix(got.LiveAs, kept.NeutralBase) || got.Appended != appended || got.DisplacedBy != successor {
						t.Errorf("the topic renamed from %s is %+v, want a neutral name, Appended = %t and DisplacedBy = %s", name, got, appended, successor)
					}
				}
				key, offset := anyCommittedOffset(ctx, t, cl)
				if want := topics[key.Topic].ID; offset.TopicID != want {
					t.Errorf("the stored offset of %+v is %+v, want the topic ID %s", key, offset, want)
				}
			})
		}
	}
}

// anyCommittedOffset returns a committed offset from a client that consumes the offsets topic.
func anyCommittedOffset(ctx context.Context, t *testing.T, cl *kgo.Client) (key kmsg.OffsetCommitKey, offset kmsg.OffsetCommitValue) {
	t.Helper()
	for {
		fetches := cl.PollFetches(ctx)
		testutil.Must(t, fetches.Err())
		for record := range fetches.RecordsAll() {
			if key.ReadFrom(record.Key) == nil && key.Version <= 1 && record.Value != nil {
				testutil.Must(t, offset.ReadFrom(record.Value))
				return key, offset
			}
		}
	}
}
