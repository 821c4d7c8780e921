package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"odradek/broker/base/ports"
	"odradek/broker/base/testutil"
	"odradek/broker/protocol/admintest"
)

// drill plays one section of docs/recovery.md on a cluster of three real processes. The section's
// commands run on node 1.
type drill struct {
	t        *testing.T
	dir      string
	port     int
	running  map[int]*process
	section  string
	replicas string // the topic's replicas, such as 1,2,3
	// blocks are the section's indented commands that have not run yet.
	blocks [][]string
	output strings.Builder // the combined output of all commands
}

var indentedLineBreak = regexp.MustCompile(`\n +`)

type process struct {
	command *exec.Cmd
	exited  chan struct{}
}

// TestRecoveryRunbook causes each disaster of the runbook, and runs the commands of its section.
func TestRecoveryRunbook(t *testing.T) {
	if testing.Short() {
		t.Skip("starts a cluster for each section")
	}
	page, err := os.ReadFile(docs + "/recovery.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, section := range strings.Split(string(page), "\n## ")[1:] {
		title, _, _ := strings.Cut(section, "\n")
		t.Run(title, func(t *testing.T) {
			t.Parallel()
			disaster := disasters[title]
			if disaster == nil {
				t.Fatal("the section has no entry in disasters")
			}
			d := newDrill(t, section)
			disaster(d)
			if len(d.blocks) > 0 {
				t.Errorf("commands were not run: %q", d.blocks)
			}
		})
	}
}

// newDrill starts a cluster whose topic "orders" has 100 records on all nodes.
func newDrill(t *testing.T, section string) *drill {
	d := &drill{t: t, dir: t.TempDir(), port: ports.Block(t), running: map[int]*process{}, section: section}
	for _, paragraph := range strings.Split(section, "\n\n") {
		if strings.HasPrefix(paragraph, "    ") {
			d.blocks = append(d.blocks, indentedLineBreak.Split(strings.TrimSpace(paragraph), -1))
		}
	}
	d.shell("mkdir bin && ln -s " + os.Args[0] + " bin/odradek")
	t.Cleanup(func() {
		d.kill(1, 2, 3)
		for id := 1; id <= 3 && t.Failed(); id++ {
			t.Logf("log of node %d:\n%s", id, d.log(id))
		}
	})
	d.configure(10)
	d.up(1, 2, 3)
	d.createOrders(1, 2, 3)
	return d
}

func (d *drill) createOrders(replicas ...int32) {
	createTopic(d.t, d.bootstrap(), admintest.AssignedTopic("orders", [][]int32{replicas}, "segment.ms=1", fmt.Sprint("min.insync.replicas=", len(replicas)-1)))
	d.replicas = strings.ReplaceAll(strings.Trim(fmt.Sprint(replicas), "[]"), " ", ",")
	d.produce(0, 100)
}

func (d *drill) path(format string, args ...any) string {
	return filepath.Join(d.dir, fmt.Sprintf(format, args...))
}

func (d *drill) bootstrap() string {
	return fmt.Sprintf("127.0.0.1:%d,127.0.0.1:%d,127.0.0.1:%d", d.port, d.port+1, d.port+2)
}

// configure writes the nodes' files, with the controllers' ports at an offset from the brokers'.
func (d *drill) configure(offset int) {
	controllers := d.port + offset
	for id := 1; id <= 3; id++ {
		content := fmt.Sprintf("node.id=%d\nlog.dirs=%s\nlisteners=PLAINTEXT://127.0.0.1:%d,CONTROLLER://127.0.0.1:%d\n", id, d.path("%d", id), d.port+id-1, controllers+id-1) +
			fmt.Sprintf("controller.quorum.voters=1@127.0.0.1:%d,2@127.0.0.1:%d,3@127.0.0.1:%d\n", controllers, controllers+1, controllers+2) +
			"log.dir.reserve.bytes=0\n"
		if err := os.WriteFile(d.path("%d.properties", id), []byte(content), 0o644); err != nil {
			d.t.Fatal(err)
		}
	}
}

// start starts nodes, each with an empty log file.
func (d *drill) start(ids ...int) {
	d.t.Helper()
	for _, id := range ids {
		log, err := os.Create(d.path("%d.log", id))
		if err != nil {
			d.t.Fatal(err)
		}
		p := &process{exec.Command(os.Args[0], "serve", "--config", d.path("%d.properties", id)), make(chan struct{})}
		p.command.Stderr = log
		if err := p.command.Start(); err != nil {
			d.t.Fatal(err)
		}
		d.running[id] = p
		go func() {
			_ = p.command.Wait() // tests read the reason in the log
			log.Close()
			close(p.exited)
		}()
	}
}

// up starts nodes and waits until they serve.
func (d *drill) up(ids ...int) {
	d.t.Helper()
	d.start(ids...)
	d.awaitServing(ids...)
}

func (d *drill) awaitServing(ids ...int) {
	d.t.Helper()
	for _, id := range ids {
		d.await(fmt.Sprintf("node %d serves", id), func() bool { return strings.Contains(d.log(id), "msg=serving") })
	}
}

// join starts a node, and once more if it exits because its metadata is superseded.
func (d *drill) join(id int) {
	d.t.Helper()
	d.start(id)
	d.await(fmt.Sprintf("node %d serves or exits", id), func() bool {
		return strings.Contains(d.log(id), "msg=serving") || strings.Contains(d.log(id), "broker failed")
	})
	if strings.Contains(d.log(id), "broker failed") {
		d.kill(id)
		d.up(id)
	}
}

func (d *drill) stop(ids ...int) { d.signal(os.Interrupt, ids) }

func (d *drill) kill(ids ...int) { d.signal(os.Kill, ids) }

func (d *drill) signal(signal os.Signal, ids []int) {
	for _, id := range ids {
		if p := d.running[id]; p != nil {
			_ = p.command.Process.Signal(signal) // it may have exited
			<-p.exited
			delete(d.running, id)
		}
	}
}

func (d *drill) log(id int) string {
	content, _ := os.ReadFile(d.path("%d.log", id)) // empty before the first start
	return string(content)
}

func (d *drill) await(what string, done func() bool) {
	d.t.Helper()
	testutil.EventuallyWithin(d.t, commandTimeout, "this condition: "+what, done)
}

// symptom checks that the section quotes text, and waits until source contains it.
func (d *drill) symptom(text string, source func() string) {
	d.t.Helper()
	if !strings.Contains(d.section, text) {
		d.t.Errorf("the section does not quote %q", text)
	}
	d.await(fmt.Sprintf("%q is reported", text), func() bool { return strings.Contains(source(), text) })
}

func (d *drill) logOf(id int) func() string { return func() string { return d.log(id) } }

func (d *drill) doctor() string {
	return odradek(d.t, "", "doctor", "--bootstrap-server", d.bootstrap()).stdout
}

// shell runs a command in the drill's directory. doctor may exit with 1, which means findings.
func (d *drill) shell(line string) {
	d.t.Helper()
	command := exec.Command("bash", "-euc", line)
	command.Dir, command.Env = d.dir, append(os.Environ(), "PATH="+d.path("bin")+string(os.PathListSeparator)+os.Getenv("PATH"))
	output, err := command.CombinedOutput()
	d.output.Write(output)
	if err != nil && (!strings.HasPrefix(line, "odradek doctor") || command.ProcessState.ExitCode() != 1) {
		d.t.Fatalf("%s failed: %v\n%s", line, err, output)
	}
}

// runBlock runs the section's next block of commands.
func (d *drill) runBlock() {
	d.t.Helper()
	if len(d.blocks) == 0 {
		d.t.Fatal("the section has no more commands")
	}
	places := strings.NewReplacer("/var/lib/odradek", d.path("1"), "/disk2/odradek", d.path("disk2"), "/etc/odradek/server.properties", d.path("1.properties"),
		"host1:9092", d.bootstrap())
	for _, line := range d.blocks[0] {
		switch line {
		case "systemctl stop odradek":
			d.stop(1)
		case "systemctl start odradek":
			d.up(1)
		default:
			d.shell(places.Replace(line))
		}
	}
	d.blocks = d.blocks[1:]
}

func (d *drill) odradek(input string, arguments ...string) string {
	d.t.Helper()
	return mustRun(d.t, input, append(arguments, "--bootstrap-server", d.bootstrap())...).stdout
}

func (d *drill) produce(from, to int) {
	d.t.Helper()
	d.odradek(numberedLines(from, to), "produce", "--topic", "orders")
}

func (d *drill) awaitInSync() {
	d.t.Helper()
	d.await("all replicas are in sync", func() bool {
		return strings.Contains(odradek(d.t, "", "topic", "--describe", "--topic", "orders", "--bootstrap-server", d.bootstrap()).stdout, "Isr: "+d.replicas)
	})
}

// wantRecords checks that all replicas catch up, and that the topic then starts with n records.
func (d *drill) wantRecords(n int) {
	d.t.Helper()
	d.awaitInSync()
	if got := d.odradek("", "consume", "--topic", "orders", "--from-beginning", "--max-messages", fmt.Sprint(n)); got != numberedLines(0, n) {
		d.t.Errorf("the topic has\n%s\nwant the lines from 0 to %d", got, n-1)
	}
}
