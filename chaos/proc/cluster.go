package proc

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"odradek/broker/base/ports"
	"odradek/chaos"
)

// Kinds lists the kinds of fault that real processes support, with network namespaces (onHosts) or
// without.
func Kinds(onHosts bool) []chaos.Kind {
	return slices.DeleteFunc(chaos.KindsOf((*cluster)(nil)), func(kind chaos.Kind) bool {
		switch {
		case !kind.OnLinks():
			return false
		case onHosts: // with the kernel's network between nodes, links can only be cut
			return !kind.Partitions()
		}
		return !canIdentifyOwners
	})
}

// votersMax keeps the quorum odd and small: the nodes after the third are non-voters, as in a
// simulation.
const votersMax = 3

// cluster holds the brokers of a run. It is the schedule's [chaos.Target].
type cluster struct {
	Processes
	children  *children
	links     *links
	sockets   socketIndex
	hosts     *hosts // nil if the nodes have no network namespaces
	watch     *watch
	ports     ports.Lease // for all listeners that are bound later, or again after a restart
	bootstrap []string    // bootstrap addresses for clients
	app       *appRun     // nil unless the clients are a user's program
	usesNames bool        // the nodes advertise host names
	created   time.Time
	preparing sync.WaitGroup // done when newCluster returns; the relays listen before that

	drivenGuard *watchdog // nil unless a driver starts the nodes
}

// newCluster prepares a cluster's addresses, arguments, and relays or namespaces, but starts
// nothing. The caller must close it, even after an error.
func newCluster(o *Options, app *appRun, died func(*node, string), hangs func(string)) (*cluster, error) {
	plan := &o.Plan
	c := &cluster{
		links: newLinks(plan.Cluster.Nodes, chaos.Stream(plan.Seed, "links")), children: &children{onHang: hangs, stops: map[*node]chan struct{}{}},
	}
	c.links.patient = plan.ResumeWithin > 0
	c.usesNames = plan.Schedule.UsesNames() && app == nil && !o.Hosts
	c.preparing.Add(1)
	defer c.preparing.Done()
	c.Nodes, c.app = c.children, app
	var guard *watchdog
	if app != nil {
		guard, c.links.named = app.watchdog, app.clientNames()
		c.ports.Exclude = app.fixedAddresses
	}
	if o.Hosts {
		var err error
		if c.hosts, err = newHosts(c.links, plan.Cluster.Nodes); err != nil {
			return c, err
		}
	}
	for number := 1; number <= plan.Cluster.Nodes; number++ {
		n := &node{number: number, program: o.Program, hosts: c.hosts, watchdog: guard, onExit: died, logName: filepath.Join(o.Dir, fmt.Sprintf("node-%d.log", number))}
		for i := range n.listeners {
			if err := c.listener(n, &n.listeners[i], basePort+i); err != nil {
				return c, err
			}
		}
		if app != nil && app.hasRegistry {
			var err error
			if n.registry, err = c.ports.Address(); err != nil {
				return c, err
			}
		}
		c.children.all, c.bootstrap = append(c.children.all, n), append(c.bootstrap, n.listeners[forClients].advertised)
	}
	c.created = time.Now()
	if o.Driver != nil {
		return c, c.useDriver(o)
	}
	for _, n := range c.children.all {
		n.arguments = func() []string { return c.arguments(plan, n, o.Dir) }
		if err := c.mount(n, o.Dir, ""); err != nil {
			return c, err
		}
	}
	return c, nil
}

// mount gives a node a mount namespace, if it needs a name server or a file system at volume.
func (c *cluster) mount(n *node, dir, volume string) (err error) {
	var resolverDir string
	if c.usesNames {
		resolverDir = filepath.Join(dir, fmt.Sprint("resolver-", n.number))
		if n.nameServer, err = startNameServer(c.links, n.number, resolverDir); err != nil {
			return err
		}
	}
	if c.usesNames || volume != "" {
		n.mounts, err = newMounts(resolverDir, volume)
	}
	return err
}

// releaseMounts must precede the nodes' exit: a process that waits for a frozen disk cannot be killed.
func (c *cluster) releaseMounts() {
	for _, n := range c.children.all {
		if n.mounts != nil {
			n.mounts.close()
		}
	}
}

// basePort is the port of a node's first listener in its own network namespace.
const basePort = 9092

// listener chooses a listener's address. It is behind a relay, unless the node has its own network
// namespace.
func (c *cluster) listener(n *node, l *listener, port int) (err error) {
	if c.hosts != nil {
		l.bound = net.JoinHostPort(c.hosts.address(n.number), strconv.Itoa(port))
		l.advertised = l.bound
		return nil
	}
	if l.bound, err = c.ports.Address(); err != nil {
		return err
	}
	r := &relay{links: c.links, route: func() (int, string) { return n.number, l.bound }, owner: c.owner}
	// The relay closes its listener while the node is down, so its port needs a lease too.
	if r.address, err = c.ports.Address(); err != nil {
		return err
	}
	if l == &n.listeners[forClients] {
		r.observe, r.brokerPort = c.observe, true
		if c.app != nil {
			r.security = c.app.security
		}
	}
	if err := r.listen(); err != nil {
		return err
	}
	n.relays, l.advertised = append(n.relays, r), r.address
	if c.usesNames {
		_, relayPort, _ := net.SplitHostPort(r.address)
		l.advertised = fmt.Sprintf("node-%d%s:%s", n.number, nodeDomain, relayPort)
	}
	return nil
}

// close releases the cluster's network resources. Its processes must have exited.
func (c *cluster) close() error {
	c.drivenGuard.close()
	c.ports.Release()
	for _, n := range c.children.all {
		if n.nameServer != nil {
			_ = n.nameServer.conn.Close() // it has no clients left
		}
	}
	if c.hosts == nil {
		return nil
	}
	return c.hosts.close()
}

// settings returns the plan's settings for a node that starts now, with its roles and addresses.
func (c *cluster) settings(plan *chaos.Plan, n *node) map[string]string {
	var voters []string
	for _, other := range c.children.all[:min(len(c.children.all), votersMax)] {
		voters = append(voters, fmt.Sprintf("%d@%s", other.number, other.listeners[forControllers].advertised))
	}
	settings := plan.Cluster.SettingsAt(n.number, chaos.Duration(time.Since(c.created)))
	settings["process.roles"] = "broker"
	if n.number <= votersMax {
		settings["process.roles"] = "broker,controller"
	}
	settings["listeners"] = fmt.Sprintf("PLAINTEXT://%s,CONTROLLER://%s", n.listeners[forClients].bound, n.listeners[forControllers].bound)
	settings["advertised.listeners"] = "PLAINTEXT://" + n.listeners[forClients].advertised
	settings["controller.listener.names"] = "CONTROLLER"
	settings["controller.quorum.voters"] = strings.Join(voters, ",")
	if c.app != nil && c.app.external.Login != nil {
		maps.Copy(settings, c.app.external.Login.Settings("PLAINTEXT"))
	}
	if n.registry != "" {
		settings["schema.registry.enable"], settings["metrics.listen"] = "true", n.registry
	}
	return settings
}

// arguments returns the command line of a node that starts now.
func (c *cluster) arguments(plan *chaos.Plan, n *node, dir string) []string {
	settings := c.settings(plan, n)
	data := strings.Join(plan.Cluster.LogDirs(filepath.Join(dir, fmt.Sprint(n.number))), ",")
	arguments := []string{"serve", "--faults-on-stdin", "--node-id", fmt.Sprint(n.number), "--data", data}
	for _, key := range slices.Sorted(maps.Keys(settings)) {
		arguments = append(arguments, "--set", key+"="+settings[key])
	}
	return arguments
}

// owner returns the machine that owns the connection with the given ports, or chaos.Clients.
func (c *cluster) owner(local, remote int) int {
	c.preparing.Wait()
	if c.app != nil {
		return c.app.owner(c, slices.Collect(c.runningNodes), local, remote)
	}
	if inode, open := inodeOf(local, remote), time.Now(); inode != "" { // otherwise its owner has already closed it
		for n := range c.runningNodes {
			if machine, found := c.sockets.scan(inode, open, []socketOwner{n}); found {
				return machine
			}
		}
	}
	return chaos.Clients
}

// runningNodes yields the nodes' processes in order, and waits for each one that is being launched. A
// driver may delay that until earlier nodes have connected to each other.
func (c *cluster) runningNodes(yield func(socketOwner) bool) {
	for _, n := range c.children.all {
		if pid := n.pid(); pid != 0 && !yield(socketOwner{pid, n.number}) {
			return
		}
	}
}

// observe returns the observer of a new connection to a broker, or nil if it is of no interest.
func (c *cluster) observe(from, to int) *tappedConn {
	if c.app == nil || from == chaos.Clients {
		return nil
	}
	return c.app.tap.connect(c.links.name(from), c.links.name(to))
}

// start starts the nodes concurrently, because a driver may take seconds to format each.
func (c *cluster) start() error {
	errs := make([]error, len(c.children.all))
	var starts sync.WaitGroup
	for i, n := range c.children.all {
		starts.Go(func() { errs[i] = n.start() })
	}
	starts.Wait()
	return cmp.Or(errs...)
}

// Supports implements chaos.Target.
func (c *cluster) Supports(kind chaos.Kind) bool {
	return slices.Contains(Kinds(c.hosts != nil), kind) && (kind != chaos.NameServer || c.usesNames)
}

// Leader implements chaos.Target.
func (c *cluster) Leader(topic string, partition int) (int, bool) {
	return c.watch.leader(topic, partition)
}

// Controller implements chaos.Target.
func (c *cluster) Controller() (int, bool) {
	if c.drivenGuard != nil {
		return c.watch.quorumLeader()
	}
	return c.watch.controller()
}

// Apply implements chaos.Target.
func (c *cluster) Apply(act chaos.Act) error {
	c.inForce.Begin(act)
	return chaos.Apply(c, act)
}

// Undo implements chaos.Target.
func (c *cluster) Undo(act chaos.Act) error {
	c.inForce.End(act.Index)
	return chaos.Undo(c, act)
}

// SetLinks implements chaos.Network. Relays read the link conditions themselves; the network
// between namespaces must be reconfigured.
func (c *cluster) SetLinks(chaos.Act) error {
	c.links.set(c.inForce)
	if c.hosts == nil {
		return nil
	}
	return c.hosts.update()
}

// ResetConnections implements chaos.Connections.
func (c *cluster) ResetConnections(act chaos.Act) error {
	c.links.reset(act)
	return nil
}
