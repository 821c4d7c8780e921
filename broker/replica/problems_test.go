package replica

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"odradek/broker/config"
	"odradek/broker/env"
	"odradek/broker/env/memenv"
	"odradek/broker/protocol/problem"
)

func (c *cluster) wantProblems(when string, want ...problem.Kind) {
	c.t.Helper()
	if got := c.problemKinds(); !slices.Equal(got, want) {
		c.t.Errorf("%s, the problems are %v, want %v", when, got, want)
	}
}

func TestCompactionResumesAfterDamageIsDiscarded(t *testing.T) {
	testCluster(t, 1, func(c *cluster) {
		m, scrub := c.nodes[1].manager, config.Scrub{} // only the cleaner can find the damage
		m.SetScrub(scrub)
		m.SetCompaction(config.Cleaner{})
		c.compact()
		c.create(topicID, 1)
		for i := range 60 {
			c.write(fmt.Sprint("k", i%4), fmt.Sprint("v", i))
		}
		c.wantProblems("with the cleaner disabled", problem.ScrubDisabled, problem.CleanerDisabled)
		f, err := c.nodes[1].disk.Open("data/t-0/00000000000000000000.log", 0)
		if err == nil {
			_, err = f.WriteAt([]byte("xx"), 65)
			err = errors.Join(err, f.Close())
		}
		if err != nil {
			t.Fatal(err)
		}
		m.SetCompaction(config.Defaults().Cleaner)
		time.Sleep(time.Hour)
		c.wantProblems("with damage", problem.RecordsLost, problem.CleanerFailed, problem.ScrubDisabled)

		scrub.Discard = []string{"t-0:0-0"}
		m.SetScrub(scrub)
		time.Sleep(time.Minute)
		c.wantProblems("after the discard", problem.ScrubDisabled)
		if _, n := c.table(1); n >= 30 {
			t.Errorf("%d of 60 records are left, want fewer than 30", n)
		}
	})
}

func TestFailingRetentionAndScrubAreReportedUntilTheySucceed(t *testing.T) {
	testCluster(t, 1, func(c *cluster) {
		c.settings.Retention.Delete = true
		c.settings.Retention.Limits.Ms, c.settings.Retention.Limits.Bytes = -1, 200
		c.nodes[1].disk.SetHook(func(op memenv.Op) error {
			switch {
			case strings.Contains(op.Name, "log-start-offset-checkpoint"):
				return env.ErrNoSpace
			case op.Kind == memenv.OpRead && strings.HasSuffix(op.Name, ".log"):
				return errIO
			}
			return nil
		})
		c.fillSegments()
		time.Sleep(10 * time.Minute)
		c.wantProblems("while the disk fails", problem.RetentionFailed, problem.ScrubFailed)
		c.nodes[1].disk.SetHook(nil)
		c.produce(1, 1, "value", 1) // so that retention deletes the damaged segment too
		c.produce(1, 1, "value", 1)
		time.Sleep(25 * time.Hour)
		c.wantProblems("a day later")
	})
}
