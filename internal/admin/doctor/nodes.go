package doctor

import (
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"

	"odradek/broker/base/quote"
	"odradek/broker/config"
	"odradek/broker/metadata"
	"odradek/broker/protocol/problem"
)

func downNodes(c *Cluster) (found []Finding) {
	for _, n := range c.Nodes {
		switch {
		case !n.Down || n.NoBroker || c.Verdicts.Of(n.ID).Reason != "":
		case n.Unreachable && n.Responds:
			found = append(found, Finding{Warning, fmt.Sprintf("node %d responds at %s, but not to a request that needs a login", n.ID, n.Address),
				"Read its /readyz and its log. A node closes logins with a token while it can't load the identity provider's signing keys"})
		case n.Unreachable:
			found = append(found, Finding{Warning, fmt.Sprintf("node %d is registered as running, but does not respond at %s", n.ID, n.Address),
				"Check its process and log, the network, and its advertised.listeners"})
		case n.Responds && c.hasDamagedMetadata():
			found = append(found, Finding{Warning, fmt.Sprintf("node %d responds at %s, but is fenced", n.ID, n.Address), fmt.Sprintf(withoutMetadata.remedy, "it")})
		case n.Responds:
			found = append(found, Finding{Warning, fmt.Sprintf("node %d responds at %s, but is fenced: it can't reach an active controller, or is still starting", n.ID, n.Address),
				"Read its log and the active controller's, and check the firewalls, routes, names and certificates of the controller listeners"})
		case n.Silent:
			found = append(found, Finding{Warning, fmt.Sprintf("node %d is fenced, and requests to %s time out", n.ID, n.Address),
				fmt.Sprintf("Check its machine, process and network. If it is permanently lost: odradek cluster decommission %d", n.ID)})
		case c.NoController:
			found = append(found, Finding{Warning, fmt.Sprintf("node %d is registered but not running, or is waiting for an active controller", n.ID), "Start it, or read its log"})
		default:
			found = append(found, Finding{Warning, fmt.Sprintf("node %d is registered but not running, or can't reach the active controller", n.ID),
				fmt.Sprintf("Start it, or read its log. If it is permanently lost: odradek cluster decommission %d", n.ID)})
		}
	}
	return found
}

// replicasWithoutBroker reports replicas that are assigned to nodes that are not registered as
// brokers. Such a node can't serve its replicas even while it is running.
func replicasWithoutBroker(c *Cluster) (found []Finding) {
	for _, n := range c.Nodes {
		if !n.NoBroker {
			continue
		}
		names, _ := c.partitions(func(_ *Topic, p *Partition) bool { return slices.Contains(p.Replicas, n.ID) })
		cause, remedy := "is not registered", "Start it as a broker"
		if n.InQuorum {
			cause, remedy = "does not have the broker role", "Add broker to its process.roles and restart it"
		}
		found = append(found, Finding{Warning, fmt.Sprintf("node %d %s, but still has %d %s (%s)", n.ID, cause, len(names), english.PluralWord(len(names), "replica", "replicas"), list(names)),
			fmt.Sprintf("%s, or move its replicas to other nodes: odradek cluster drain %d", remedy, n.ID)})
	}
	return found
}

// eachDir calls visit for each data directory that a node reported.
func (c *Cluster) eachDir(visit func(node int32, d *Dir)) {
	for i := range c.Nodes {
		for j := range c.Nodes[i].Dirs {
			visit(c.Nodes[i].ID, &c.Nodes[i].Dirs[j])
		}
	}
}

func failedDirs(c *Cluster) (found []Finding) {
	c.eachDir(func(node int32, d *Dir) {
		if d.Failed {
			found = append(found, Finding{Critical, fmt.Sprintf("data directory %s of node %d failed, and its replicas are offline", d.Path, node),
				"Check the node's log and the kernel log for disk errors, replace the disk if there are any, and restart the node"})
		}
	})
	return found
}

// The disk usage, in percent, at which a finding is a warning or critical.
const (
	fullWarning  = 85
	fullCritical = 95
)

func fullDirs(c *Cluster) (found []Finding) {
	c.eachDir(func(node int32, d *Dir) {
		if f, ok := diskUsageFinding(d); ok {
			f.What = fmt.Sprintf("node %d: %s", node, f.What) +
				topTopics(d.Topics, "largest topics", "", func(t TopicSize) int64 { return t.Bytes }) +
				topTopics(d.Topics, "growing", "/s", func(t TopicSize) int64 { return t.Growth })
			if slices.ContainsFunc(d.Problems, func(p problem.Problem) bool { return p.Kind == problem.TieringFailed }) {
				f.Remedy = "Make the object store available again. " + freeTieredSpace
			}
			found = append(found, f)
		}
	})
	return found
}

// diskUsageFinding returns a finding if the file system of a directory is nearly full.
func diskUsageFinding(d *Dir) (f Finding, ok bool) {
	if d.Total <= 0 || d.Usable < 0 {
		return f, false
	}
	used := 100 - d.Usable*100/d.Total
	if used < fullWarning {
		return f, false
	}
	f = Finding{Warning, fmt.Sprintf("the disk of %s is %d%% full", d.Path, used), "Lower the retention of large topics, or move partitions to other nodes: odradek cluster balance. Writes to a full disk are rejected"}
	if used >= fullCritical {
		f.Urgency = Critical
	}
	return f, true
}

func cordoned(c *Cluster) (found []Finding) {
	c.eachDir(func(node int32, d *Dir) {
		if d.Cordoned {
			found = append(found, Finding{Advice, fmt.Sprintf("data directory %s of node %d accepts no new replicas (cordoned.log.dirs)", d.Path, node),
				fmt.Sprintf("To use it again: odradek config --alter --entity-type brokers --entity-name %d --delete-config cordoned.log.dirs", node)})
		}
	})
	return found
}

func inMaintenance(c *Cluster) (found []Finding) {
	for _, node := range c.Maintenance {
		found = append(found, Finding{Advice, fmt.Sprintf("node %d is in maintenance, and leads only where no other node can", node),
			fmt.Sprintf("When the work is done: odradek cluster maintenance %d --undo", node)})
	}
	return found
}

// certificateWarning is how long before its expiry a certificate should be replaced.
const certificateWarning = 30 * 24 * time.Hour

func certificates(c *Cluster) (found []Finding) {
	for _, n := range c.Nodes {
		left := n.CertificateEnds.Sub(c.At)
		if n.CertificateEnds.IsZero() || left > certificateWarning {
			continue
		}
		f := Finding{Warning, fmt.Sprintf("the certificate of node %d expires on %s", n.ID, n.CertificateEnds.Format(time.DateOnly)),
			"Put a new certificate in its keystore, which needs no restart; odradek secure --dir DIR creates one"}
		if left <= 0 {
			f.Urgency, f.What = Critical, fmt.Sprintf("the certificate of node %d expired on %s", n.ID, n.CertificateEnds.Format(time.DateOnly))
		}
		if n.ExpiringCA != "" {
			f.What += ", together with its CA " + quote.Shell(n.ExpiringCA)
			f.Remedy = "Put a chain with a renewed CA certificate in its keystore, which needs no restart"
		}
		found = append(found, f)
	}
	return found
}

// inconsistentSettings reports broker settings that differ between nodes. It checks the keys for which
// the partition leader's value applies, because clients then see different behaviour after each
// leader change, and those that decide about access.
func inconsistentSettings(c *Cluster) (found []Finding) {
	names := map[string]bool{}
	for _, n := range c.Nodes {
		for name := range n.Settings {
			names[name] = true
		}
	}
	for _, name := range slices.Sorted(maps.Keys(names)) {
		k := config.Lookup(config.ScopeBroker, name)
		if k == nil || k.Agreement != config.OfLeader && k.Agreement != config.OfAccess || k.Type == config.Password {
			continue
		}
		byValue := map[string][]int32{}
		for _, n := range c.Nodes {
			value, known := n.Settings[name]
			if k.Agreement == config.OfAccess {
				value, known = n.accessSetting(name)
			}
			if known {
				byValue[value] = append(byValue[value], n.ID)
			}
		}
		if len(byValue) < 2 {
			continue
		}
		var each []string
		for _, value := range slices.Sorted(maps.Keys(byValue)) {
			each = append(each, fmt.Sprintf("%q on %s", value, nodes(byValue[value])))
		}
		remedy := "Set the same value in all configuration files, and restart the nodes that you change"
		if k.Dynamic && !k.OneNode {
			remedy = fmt.Sprintf("Set it for all nodes: odradek config --alter --entity-type brokers --entity-default --add-config %s=VALUE", k.Name)
		}
		found = append(found, Finding{Warning, fmt.Sprintf("nodes have different values of %s: %s", k.Name, strings.Join(each, ", ")), remedy})
	}
	return found
}

func ignoredSettings(c *Cluster) (found []Finding) {
	for _, n := range c.Nodes {
		for _, key := range slices.Sorted(maps.Keys(n.Ignored)) {
			found = append(found, Finding{Advice, fmt.Sprintf("%s=%s in the configuration file of node %d has no effect, because the cluster-wide value is %s", key, n.Ignored[key], n.ID, n.Settings[key]),
				fmt.Sprintf("Remove it from the file, or change the cluster-wide value: odradek config --alter --entity-type brokers --entity-default --add-config %s", configArgument(key, n.Ignored[key]))})
		}
	}
	return found
}

// openListeners reports listeners that are reachable from the network and have neither
// authentication nor ACLs.
func openListeners(c *Cluster) []Finding {
	var open []string
	for _, n := range c.Nodes {
		if n.Settings["authorizer.class.name"] != "" {
			continue
		}
		protocols := map[string]string{}
		for pair := range strings.SplitSeq(n.Settings["listener.security.protocol.map"], ",") {
			name, protocol, _ := strings.Cut(strings.TrimSpace(pair), ":")
			protocols[name] = protocol
		}
		for listener := range strings.SplitSeq(n.Settings["listeners"], ",") {
			name, address, found := strings.Cut(strings.TrimSpace(listener), "://")
			if found && protocols[name] == "PLAINTEXT" && !isLocal(address) {
				open = append(open, fmt.Sprintf("node %d at %s", n.ID, listener))
			}
		}
	}
	if len(open) == 0 {
		return nil
	}
	return []Finding{{Advice, "anyone on the network can read, write and delete everything: " + list(open), "Enable authentication and encryption, see odradek secure --help, or listen on a private address only"}}
}

// isLocal reports whether an address is a loopback address.
func isLocal(address string) bool {
	host, _, err := net.SplitHostPort(address)
	ip := net.ParseIP(host)
	return err == nil && (host == "localhost" || ip != nil && ip.IsLoopback())
}

func unfinishedUpgrade(c *Cluster) []Finding {
	if c.Level >= c.Newest {
		return nil
	}
	return []Finding{{Advice, fmt.Sprintf("all nodes support metadata.version %s, but the cluster still uses %s", metadata.LevelName(c.Newest), metadata.LevelName(c.Level)),
		"When you no longer need to downgrade any node: odradek cluster upgrade finalize"}}
}

// configArgument returns an argument for --add-config, which splits at commas outside brackets.
func configArgument(key, value string) string {
	if strings.Contains(value, ",") {
		value = "[" + value + "]"
	}
	return quote.Shell(key + "=" + value)
}
