package doctor

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"odradek/broker/protocol/clientload"
)

// failedLoginsMin is the number of failures from which a user is reported. Fewer may be typing errors.
const failedLoginsMin = 3

// failingLogins reports the users whose logins keep failing, as they do after a change of password
// that an application has missed.
func failingLogins(c *Cluster) []Finding {
	hosts, counts := map[string][]string{}, map[string]int64{}
	for _, n := range c.Nodes {
		for _, r := range n.Rejections {
			if r.Reason == clientload.FailedLogin && r.Age <= rejectionAgeMax {
				hosts[r.User] = append(hosts[r.User], r.Host)
				counts[r.User] += r.Count
			}
		}
	}
	var users []string
	for _, user := range slices.Sorted(maps.Keys(counts)) {
		if counts[user] >= failedLoginsMin {
			slices.Sort(hosts[user])
			users = append(users, fmt.Sprintf("%q (%d times, from %s)", user, counts[user], strings.Join(slices.Compact(hosts[user]), " and ")))
		}
	}
	if len(users) == 0 {
		return nil
	}
	return []Finding{{Warning, "logins keep failing for " + list(users),
		"Give these clients the current password, or stop them; odradek user list shows which users exist"}}
}
