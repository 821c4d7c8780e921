package doctor

import (
	"fmt"
	"strings"
	"testing"

	"odradek/broker/protocol/problem"
)

func TestReportedProblemsAreGroupedByKind(t *testing.T) {
	c := healthy()
	c.Nodes[1].Dirs[0].Problems = []problem.Problem{
		{Kind: problem.CleanerFailed, Topic: "a", Detail: "disk full"},
		{Kind: "of_a_later_release", Topic: "b", Partition: 2, StartOffset: 10, EndOffset: 20},
		{Kind: problem.CleanerFailed, Topic: "c", Partition: 1, Detail: "I/O error"},
	}
	compare(t, "problems", ExamineCluster(c), []string{
		"warning: node 2, /data: compaction fails, so logs grow without bound: a-0 (disk full), c-1 (I/O error).",
		`warning: node 2, /data: the node reports "of_a_later_release": b-2 offsets 10 to 19.`,
	})
}

func TestEveryProblemKindHasText(t *testing.T) {
	for _, kind := range problem.Kinds {
		if _, ok := problemTexts[kind]; !ok {
			t.Errorf("problemTexts has no row for %s", kind)
		}
	}
}

func TestDamagedTierAdvisesRestoreBeforeDeletion(t *testing.T) {
	c := healthy()
	c.Nodes[1].Dirs[0].Problems = []problem.Problem{{Kind: problem.TierDamaged, Topic: "a", EndOffset: 10}}
	text := fmt.Sprint(ExamineCluster(c))
	restore, deletion := strings.Index(text, "--as NEW --allow-missing"), strings.Index(text, "delete-records")
	if restore < 0 || deletion < restore {
		t.Errorf("the findings are %s, want a restore with --allow-missing before the deletion of records", text)
	}
}
