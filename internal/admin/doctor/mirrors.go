package doctor

import (
	"fmt"
	"time"

	"github.com/dustin/go-humanize/english"
)

// Mirror is the latest report on a mirror topic or, if Topic is empty, of a mirror that can't start.
type Mirror struct {
	Topic string
	// Lag is the time since the topic was last known to have all records of its source.
	Lag     time.Duration
	Problem string // why records are not being copied, if that is known
	// Running is set if a mirror is still reporting, and Once if the last one was a single run.
	Running, Once bool
	// Skipped is set if the topic is selected, but has no mirror.
	Skipped bool
}

// A mirror is reported at a lag of mirrorFailingMax if it has a problem, which leaves time for an
// election, and otherwise at mirrorLagMax.
const mirrorFailingMax, mirrorLagMax = 30 * time.Second, 5 * time.Minute

const skippedRemedy = "Remove the cause; the mirror retries by itself. If no copy is wanted, use --exclude or mirror.exclude"

// stalledMirrors returns one finding for all mirror topics that are behind for the same reason.
func stalledMirrors(c *Cluster) (found []Finding) {
	var causes []Finding
	topics, lags := map[Finding][]string{}, map[Finding]time.Duration{}
	for _, m := range c.Mirrors {
		var cause Finding
		switch {
		case m.Topic == "":
			found = append(found, Finding{Warning, "a mirror failed to start within the last minute: " + m.Problem, "Check its file of mirror.files and its source; the node retries by itself"})
			continue
		case m.Skipped && m.Lag >= mirrorFailingMax:
			cause = Finding{Warning, m.Problem, skippedRemedy}
		case m.Once:
			cause = Finding{Advice, "the last copy was a single run", "To keep a standby up to date, run odradek mirror without --once"}
		case !m.Running:
			cause = Finding{Warning, "no mirror is running", "Start odradek mirror, or check mirror.files. If the source is lost: odradek mirror promote"}
		case m.Problem != "" && m.Lag >= mirrorFailingMax:
			cause = Finding{Warning, m.Problem, "Remove the cause; the mirror retries by itself. If the source is lost: odradek mirror promote"}
		case m.Lag >= mirrorLagMax:
			cause = Finding{Warning, "copying has not caught up", "Watch it with odradek mirror status, and check the network and the quotas of the mirror's user"}
		default:
			continue
		}
		if topics[cause] == nil {
			causes = append(causes, cause)
		}
		topics[cause], lags[cause] = append(topics[cause], m.Topic), max(lags[cause], m.Lag)
	}
	for _, cause := range causes {
		n := len(topics[cause])
		if cause.Remedy == skippedRemedy {
			cause.What = fmt.Sprintf("%d selected %s not mirrored (%s): %s", n, english.PluralWord(n, "topic is", "topics are"), list(topics[cause]), cause.What)
		} else {
			cause.What = fmt.Sprintf("%d mirror %s up to %v behind the source (%s): %s",
				n, english.PluralWord(n, "topic is", "topics are"), lags[cause].Round(time.Second), list(topics[cause]), cause.What)
		}
		found = append(found, cause)
	}
	return found
}
