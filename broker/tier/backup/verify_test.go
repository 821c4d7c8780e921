package backup_test

import (
	"testing"

	"odradek/broker/metadata"
	"odradek/broker/tier/backup"
	"odradek/broker/tier/store"
)

func TestVerifyFailsIfTheNewestBackupLacksAPart(t *testing.T) {
	for name, test := range map[string]struct {
		gap      backup.Gap
		problems int
	}{
		"never read":    {backup.Gap{Topic: metadata.SchemasTopic}, 1},
		"left out":      {backup.Gap{Topic: metadata.GroupTopic, LeftOut: true}, 1},
		"an older copy": {backup.Gap{Topic: metadata.GroupTopic, AsOfMs: 1}, 0},
	} {
		s := &store.Memory{}
		content, err := (&backup.Backup{Gaps: []backup.Gap{test.gap}}).Encode()
		must(t, err)
		must(t, store.PutBytes(t.Context(), s, "c/backups/s/00000000000000000001-000000000000002-0000000000000003-partial.backup", content))
		if v := verify(t, s, false); len(v.Problems) != test.problems {
			t.Errorf("%s: got the problems %q, want %d", name, v.Problems, test.problems)
		}
	}
}
