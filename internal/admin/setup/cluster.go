package setup

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"odradek/broker/base/textfile"
)

// Administrator is the name of a cluster's initial user.
const Administrator = "admin"

// Mechanism is the SASL mechanism with which users authenticate.
const Mechanism = "SCRAM-SHA-512"

// votersMax is the maximum number of voters in a new cluster's metadata quorum. More would only
// slow it down.
const votersMax = 5

// Cluster describes a secured cluster.
type Cluster struct {
	dir   string
	isNew bool // the directory had no cluster

	Nodes []*Node `json:"nodes"` // ordered by ID, starting at 1
	Users []*User `json:"users"`
}

// Node is a node of the cluster.
type Node struct {
	ID int `json:"id"`
	// Names holds the node's host names or IP addresses. The first is advertised, and the
	// certificate covers all of them.
	Names []string `json:"names"`
	Ports Ports    `json:"ports"`
	Voter bool     `json:"voter"` // whether it is an initial voter of the metadata quorum
}

// Ports holds the ports on which a node listens.
type Ports struct {
	Clients     int `json:"clients"`
	Nodes       int `json:"nodes"`
	Controllers int `json:"controllers"`
}

// User is a user with a password.
type User struct {
	Name     string `json:"name"`
	Password string `json:"password"`
}

// Open reads the cluster in a directory. If there is none, it returns a new cluster with the
// administrator and no nodes.
func Open(dir string) (*Cluster, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	c := &Cluster{dir: dir}
	content, err := os.ReadFile(c.path("secure.json"))
	if errors.Is(err, fs.ErrNotExist) {
		c.isNew = true
		return c, c.AddUser(Administrator)
	}
	if err != nil {
		return nil, err
	}
	if _, err := textfile.ParseJSON(content, c, textfile.KnownFields); err != nil {
		return nil, fmt.Errorf("%s: %w", c.path("secure.json"), err)
	}
	return c, nil
}

// IsNew reports whether the directory had no cluster when it was opened.
func (c *Cluster) IsNew() bool { return c.isNew }

func (c *Cluster) path(names ...string) string {
	return filepath.Join(append([]string{c.dir}, names...)...)
}

var (
	hostName = regexp.MustCompile(`^[A-Za-z0-9]([A-Za-z0-9-]*[A-Za-z0-9])?(\.[A-Za-z0-9]([A-Za-z0-9-]*[A-Za-z0-9])?)*$`)
	// A user name becomes a file name, and appears unquoted in configuration files.
	userName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._@-]*$`)
)

// AddNode adds a node with the given names. If a node with the same first name exists, the other
// names are added to that node instead. The other names may be wildcards, such as *.example.org.
func (c *Cluster) AddNode(names []string, ports Ports) error {
	for i, name := range names {
		domain, isWildcard := strings.CutPrefix(name, "*.")
		if net.ParseIP(name) == nil && !hostName.MatchString(domain) {
			return fmt.Errorf("host %q must be a name such as kafka-1.example.org or *.example.org, or an IP address, without a port", name)
		}
		if isWildcard && i == 0 {
			return fmt.Errorf("host %q: clients connect to the first name, so put the wildcard after it, as in kafka.%s,%[1]s", name, domain)
		}
	}
	if len(c.Nodes) > 0 && isLocal(c.Nodes[0].Names[0]) != isLocal(names[0]) {
		return fmt.Errorf("host %s: node 1 is at %s, and a cluster cannot mix loopback and other addresses; use a new directory", names[0], c.Nodes[0].Names[0])
	}
	at := slices.IndexFunc(c.Nodes, func(n *Node) bool { return n.Names[0] == names[0] })
	if at < 0 {
		c.SetNode(len(c.Nodes)+1, names, ports)
		return nil
	}
	for _, name := range names {
		if node := c.Nodes[at]; !slices.Contains(node.Names, name) {
			node.Names = append(node.Names, name)
		}
	}
	return nil
}

// SetNode sets the names and ports of a node, and adds the node if id is the next unused ID. An
// added node becomes a voter only if the cluster is new, up to votersMax nodes.
func (c *Cluster) SetNode(id int, names []string, ports Ports) *Node {
	if id > len(c.Nodes) {
		c.Nodes = append(c.Nodes, &Node{ID: id, Voter: c.isNew && id <= votersMax})
	}
	node := c.Nodes[id-1]
	node.Names, node.Ports = names, ports
	return node
}

// AddUser adds a user with a random password. It does nothing if the user exists.
func (c *Cluster) AddUser(name string) error {
	if !userName.MatchString(name) {
		return fmt.Errorf("user %q must start with a letter or digit and contain only letters, digits and . _ @ -", name)
	}
	if !slices.ContainsFunc(c.Users, func(u *User) bool { return u.Name == name }) {
		c.Users = append(c.Users, &User{name, rand.Text()})
	}
	return nil
}

// Bootstrap returns the nodes' client addresses as a comma-separated list of HOST:PORT.
func (c *Cluster) Bootstrap() string {
	return c.list(func(n *Node) string { return n.address(n.Ports.Clients) })
}

// Voters returns the initial voters of the metadata quorum in the format of
// controller.quorum.voters.
func (c *Cluster) Voters() string {
	return c.list(func(n *Node) string {
		if !n.Voter {
			return ""
		}
		return strconv.Itoa(n.ID) + "@" + n.address(n.Ports.Controllers)
	})
}

// Controllers returns the value of controller.quorum.bootstrap.servers, which nodes that are added
// later use to find the metadata quorum.
func (c *Cluster) Controllers() string {
	return c.list(func(n *Node) string {
		if !n.Voter {
			return ""
		}
		return n.address(n.Ports.Controllers)
	})
}

func (c *Cluster) list(of func(*Node) string) string {
	var all []string
	for _, node := range c.Nodes {
		if text := of(node); text != "" {
			all = append(all, text)
		}
	}
	return strings.Join(all, ",")
}

func (n *Node) address(port int) string { return net.JoinHostPort(n.Names[0], strconv.Itoa(port)) }

// Listen returns the node's listen address for a port. It uses all interfaces unless the node has a
// loopback name.
func (n *Node) Listen(port int) string {
	if isLocal(n.Names[0]) {
		return n.address(port)
	}
	return ":" + strconv.Itoa(port)
}

// Advertised returns the node's advertised address for a port.
func (n *Node) Advertised(port int) string { return n.address(port) }

func isLocal(host string) bool {
	ip := net.ParseIP(host)
	return host == "localhost" || ip != nil && ip.IsLoopback()
}

func (c *Cluster) encode() ([]byte, error) {
	content, err := json.MarshalIndent(c, "", "  ")
	return append(content, '\n'), err
}
