package compare

import (
	"fmt"
	"slices"
	"strings"
)

// Page is a comparison of two sides, ready to publish. Its Markdown method renders it as a table,
// and package odradek/bench/page converts it to an HTML page with charts.
type Page struct {
	Sides    [2]string
	Commands []string // reproduce the comparison
	Commit   string
	Date     string
	Machine  string // cores, memory, system
	Groups   []Group
	Curves   string // file name of the page with the curves, for a link; empty if there is none
}

// bareProcess is how a page names limitSide.
const bareProcess = "bare process"

// Title returns a title that names both sides.
func (p Page) Title() string {
	if p.Sides[1] == bareProcess {
		return "Compared with a bare process"
	}
	if p.Sides[1] == "peer" {
		return "odradek compared with Apache Kafka"
	}
	return fmt.Sprintf("%s compared with %s", p.Sides[0], p.Sides[1])
}

// How returns paragraphs that explain the figures.
func (p Page) How() []string {
	if p.Sides[1] == bareProcess {
		return []string{"The bare process is no broker. It only moves the same bytes, in batches of the same size, from a connection to a file and back."}
	}
	sides := ""
	if p.Sides[1] == "peer" {
		sides = `"ours" is odradek, "peer" is Apache Kafka. `
	}
	how := []string{sides + fmt.Sprintf("Client and brokers share one machine. The same client measures both brokers in alternating runs, and each row has the medians of its rounds. "+
		"Ratios are %s to %s: for rates, higher is better; for times, memory and CPU, lower is better. Spread is half the distance between the smallest and the largest round, "+
		"relative to the median, for the side where it is larger; – stands for a single round.", p.Sides[0], p.Sides[1])}
	if p.Sides[1] == "peer" {
		how = append(how, "Before a row is measured, both brokers handle the same unmeasured load, for as long as it takes to keep Kafka busy for WARMUP seconds "+
			"(by default 30, and 60 before faults), so that its JIT compiler has run. The idle and start rows have no warm-up. Kafka's settings are in compat/kafka/README.md.")
	}
	if slices.ContainsFunc(p.Groups, func(g Group) bool { return g.Unit == "" }) {
		how = append(how, "A rate depends on everything that uses the shared cores, so the broker's CPU-seconds per GiB are the most reliable figure. The column limit says what bounded a rate: "+
			`"client" (also if only the client's own threads were busy), "broker", "others" (other processes on the machine), "waiting" (for disks, replicas or responses) or "rate" (a fixed rate `+
			"was requested and kept).",
			"In produce and consume rows other than java, the client sends prepared batches of 64 KB and checks only a few of those it reads, so that it uses little CPU. In latency rows, it sends "+
				"single records at a fixed rate (bench/presets), and latency counts from the time at which a record was due. Before each round, earlier data is written to disk and dropped from the "+
				"page cache. Start rows measure from the start of the process to its responses to ApiVersions and Metadata.",
			"An acknowledged record is in the page cache of every in-sync replica, the default of both sides; in durable rows it is fsynced (flush.messages=1 on both sides). "+
				"Java rows use Kafka's own producer and consumer with their defaults, each in a new JVM. Topics have three partitions unless the row names a number. "+
				"In tls rows, clients use TLS 1.3 with the same certificate and cipher on both sides.")
	}
	if slices.ContainsFunc(p.Groups, func(g Group) bool { return strings.HasPrefix(g.Name, "chaos_") }) {
		how = append(how, "Rows under faults show what clients waited for before the first fault, during the faults, and after the last fault was undone. A wait counts for the phase in which most of "+
			"it passed: a record that was sent just before a fault and delayed by it counts as during.")
	}
	if slices.ContainsFunc(p.Groups, func(g Group) bool { return strings.HasPrefix(g.Name, "rebalance_") }) {
		how = append(how, coordinatorsHow...)
	}
	return how
}

// coordinatorsHow explains the rows of odradek/bench/coordinators.
var coordinatorsHow = []string{
	"Rebalance rows: a group of 100 franz-go members, all in one process, reads 200 partitions. All members join at once (form), then one more joins (join), then it leaves (leave). " +
		"Each step lasts until the coordinator reports that every member has its target assignment and every partition has an owner. The stable rows last until it reports the group as " +
		"Stable, for which in a consumer group (KIP-848) also the members whose assignment does not change must have sent a heartbeat in the new epoch.",
	"Members of classic groups send a heartbeat every 3 s, franz-go's default, unless the row says otherwise. Members of consumer groups use the broker's interval " +
		"(group.consumer.heartbeat.interval.ms), 5 s by default on both sides, unless the row says otherwise. The time between a change and the next heartbeats is random, with the same values " +
		"on both sides. group.initial.rebalance.delay.ms is 0 on both sides.",
	"Failover rows: three nodes, replication factor 3, and a coordinator with 100,000 committed offsets in 1,000 groups. They measure from kill -9 (kill) or SIGTERM (stop) until another node " +
		"returns the committed offsets. Transactions rows: 500 transactions of one record each, one after another; end is EndTxn until its response, loop the whole transaction.",
}

// Rows returns the rows of all groups.
func (p Page) Rows() (all []Row) {
	for _, g := range p.Groups {
		all = append(all, g.Rows()...)
	}
	return all
}

// SplitBaseline separates the groups whose second side is the bare process, and not the page's
// second side. Their figures must not appear under that side's name.
func (p Page) SplitBaseline() (compared, baseline Page) {
	compared, baseline = p, p
	compared.Groups, baseline.Groups, baseline.Sides[1] = nil, nil, bareProcess
	for _, g := range p.Groups {
		if g.Sides[1] == limitSide {
			baseline.Groups = append(baseline.Groups, g)
		} else {
			compared.Groups = append(compared.Groups, g)
		}
	}
	return compared, baseline
}

// Heads returns the column headings for Row.Cells.
func (p Page) Heads() []string {
	return []string{"row", "unit", p.Sides[0], p.Sides[1], "ratio", "spread", "broker CPU s/GiB, " + p.Sides[0], p.Sides[1], "ratio", "limit, " + p.Sides[0], p.Sides[1], "rounds"}
}

// Cells formats the row for a table.
func (r Row) Cells() []string {
	cells := []string{
		strings.ReplaceAll(r.Name, "_", " "), r.Unit, number(r.Ours.Median()), number(r.Peer.Median()), quotient(r.Ours, r.Peer),
		r.spread("–"), "", "", "", r.OursBound, r.PeerBound, fmt.Sprint(min(len(r.Ours), len(r.Peer))),
	}
	if r.OursCPU.Median() > 0 {
		cells[6], cells[7], cells[8] = fmt.Sprintf("%.2f", r.OursCPU.Median()), fmt.Sprintf("%.2f", r.PeerCPU.Median()), quotient(r.OursCPU, r.PeerCPU)
	}
	return cells
}

// Markdown renders the page as Markdown.
func (p Page) Markdown() string {
	var b strings.Builder
	fmt.Fprintf(&b, "# %s\n\nGenerated on %s at commit %s; %s.\n\n", p.Title(), p.Date, p.Commit, p.Machine)
	for _, command := range p.Commands {
		fmt.Fprintf(&b, "    %s\n", command)
	}
	fmt.Fprintf(&b, "\n%s\n\n", strings.Join(p.How(), "\n\n"))
	if p.Curves != "" {
		fmt.Fprintf(&b, "[%s](%s) has the curves and costs of every row; download it and open it in a browser.\n\n", p.Curves, p.Curves)
	}
	compared, baseline := p.SplitBaseline()
	compared.writeTable(&b)
	if len(baseline.Groups) > 0 {
		fmt.Fprintf(&b, "\n## %s\n\n%s\n\n", baseline.Title(), baseline.How()[0])
		baseline.writeTable(&b)
	}
	return b.String()
}

func (p Page) writeTable(b *strings.Builder) {
	fmt.Fprintf(b, "| %s |\n|---|---|---:|---:|---:|---:|---:|---:|---:|---|---|---:|\n", strings.Join(p.Heads(), " | "))
	for _, row := range p.Rows() {
		fmt.Fprintf(b, "| %s |\n", strings.Join(row.Cells(), " | "))
	}
}
