package doctor

import (
	"fmt"
	"slices"
	"strings"

	"odradek/broker/protocol/clientload"
)

// scarceBudgets reports the budgets that are nearly used up, with the clients that consume them.
func scarceBudgets(c *Cluster) (found []Finding) {
	for _, n := range c.Nodes {
		for _, b := range n.Budgets {
			if b.IsScarce() {
				found = append(found, budgetFinding(n.ID, b))
			}
		}
	}
	return found
}

func budgetFinding(node int32, b clientload.Budget) Finding {
	urgency, limit, setting := Warning, fmt.Sprint(b.Limit), b.Setting
	if b.Name == clientload.MemoryBudget {
		limit, setting = formatBytes(b.Limit), "the node's memory or "+setting
	}
	var causes, remedies []string
	for _, cause := range b.Causes {
		text := fmt.Sprintf("%d %s", cause.Items, strings.ReplaceAll(cause.Kind, "_", " "))
		if b.Name == clientload.MemoryBudget {
			text += " in " + formatBytes(cause.Bytes)
		}
		for _, c := range cause.Consumers {
			text += fmt.Sprintf(", about %d from %s", c.Items, c.Clients)
			if c.Latest != c.Clients {
				text += fmt.Sprintf(" (latest: %q at %s)", c.Latest.ClientID, c.Latest.Host)
			}
			if c.Throttled {
				urgency, text = Critical, text+", which is throttled"
			}
		}
		if causes = append(causes, text); !slices.Contains(remedies, cause.Remedy()) {
			remedies = append(remedies, cause.Remedy())
		}
	}
	return Finding{urgency, fmt.Sprintf("node %d uses %d%% of its %s budget of %s: %s", node, b.Used*100/b.Limit, b.Name, limit, strings.Join(causes, "; ")),
		fmt.Sprintf("If this is a leak: %s. Otherwise raise %s", strings.Join(remedies, "; "), setting)}
}
