package doctor

import (
	"cmp"
	"fmt"

	"odradek/broker/protocol/health"
)

var healthRemedies = map[health.Reason]string{
	health.DiskStalled:   "Check its volume and the kernel's log",
	health.Unreachable:   "Check the firewalls, routes, names and certificates of the inter-broker listener",
	health.Slow:          "Check its network for delay, loss and saturation, and its CPU load",
	health.StaleMetadata: "Check that the controllers reach its controller listener, and that its disk has space",
}

// unhealthyNodes reports the nodes that run but make no progress.
func unhealthyNodes(c *Cluster) (found []Finding) {
	for _, v := range c.Verdicts {
		remedy := cmp.Or(healthRemedies[v.Reason], "Read its log")
		const recovery = ". Once repaired, it returns by itself, later after each demotion, or immediately if it is restarted"
		switch {
		case v.Reason == "":
		case v.Uncopied > 0:
			found = append(found, Finding{Critical,
				fmt.Sprintf("node %d is demoted, but keeps leading %d of its partitions, because only it has their last records with acks=1: %s", v.Node, v.Uncopied, v.Detail),
				fmt.Sprintf("%s. They wait until a follower has copied those records. To lose the records and elect other leaders now, stop node %d: `systemctl stop odradek`, or `kubectl delete pod` with its name. A partition whose ISR has only that node may then be offline until it returns", remedy, v.Node)})
		case v.Leads:
			found = append(found, Finding{Critical, fmt.Sprintf("node %d is demoted, but leads partitions that have no other usable replica: %s", v.Node, v.Detail), remedy + recovery})
		case v.Demoted:
			found = append(found, Finding{Warning, fmt.Sprintf("node %d is demoted: %s", v.Node, v.Detail), remedy + recovery})
		case c.node(v.Node).Address == "":
			found = append(found, Finding{Warning, fmt.Sprintf("controller %d is unhealthy: %s", v.Node, v.Detail), remedy})
		default:
			found = append(found, Finding{Critical, fmt.Sprintf("node %d is unhealthy: %s", v.Node, v.Detail),
				remedy + ". No node is demoted while most brokers are unhealthy, or with broker.demotion.enable=false"})
		}
	}
	return found
}
