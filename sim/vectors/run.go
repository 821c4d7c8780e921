package vectors

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Step is one recorded request and its response. Response is nil if the broker closed the
// connection.
type Step struct {
	Name     string
	Key      int16
	Version  int16
	Request  any
	Response any
}

// Report is the result of a comparison.
type Report struct {
	Steps       int // the number of responses compared
	Differences []Difference
}

// Record plays scripts against Kafka and passes the recordings to write, one file per script. The
// parameter only is a regular expression that selects the scripts by name.
func Record(ctx context.Context, dial Dialer, only string, write func(file string, content []byte) error) error {
	wanted, err := regexp.Compile(only)
	if err != nil {
		return err
	}
	for _, s := range scripts {
		if !wanted.MatchString(s.name) {
			continue
		}
		steps, err := play(ctx, dial, s)
		if err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
		content, err := linePerStep(steps)
		if err != nil {
			return err
		}
		if err := write(s.name+".json", content); err != nil {
			return err
		}
	}
	return nil
}

// linePerStep encodes steps as JSON with one step per line, for reading and searching.
func linePerStep(steps []Step) ([]byte, error) {
	lines := make([][]byte, len(steps))
	for i, step := range steps {
		line, err := json.Marshal(step)
		if err != nil {
			return nil, err
		}
		lines[i] = line
	}
	return slices.Concat([]byte("[\n"), bytes.Join(lines, []byte(",\n")), []byte("\n]\n")), nil
}

// Run plays every script against a broker and compares its responses with the recordings in files
// (testdata/vectors). The broker must be node 1 of a fresh single-node cluster that is ready to
// lead, with min.insync.replicas=1, share.coordinator.state.topic.min.isr=1 and otherwise default
// settings. An error means that the comparison could not be completed; differences are in the
// report.
func Run(ctx context.Context, dial Dialer, files fs.FS) (Report, error) {
	var report Report
	for _, s := range scripts {
		content, err := fs.ReadFile(files, s.name+".json")
		if err != nil {
			return report, err
		}
		var want []Step
		if err := json.Unmarshal(content, &want); err != nil {
			return report, fmt.Errorf("%s: %w", s.name, err)
		}
		if err := report.compareScript(ctx, dial, s, want); err != nil {
			return report, err
		}
	}
	return report, runKept(ctx, dial, files, &report)
}

// compareScript plays a script, and adds the differences from its recording to the report.
func (report *Report) compareScript(ctx context.Context, dial Dialer, s script, want []Step) error {
	steps, playErr := play(ctx, dial, s)
	got, err := throughJSON(steps)
	if err != nil {
		return err
	}
	// The steps before a failure are compared too, because they often explain it.
	for i := range min(len(got), len(want)) {
		report.Steps++
		report.Differences = append(report.Differences, compareStep(s.name, got[i], want[i])...)
	}
	switch {
	case playErr != nil:
		return fmt.Errorf("%s, after %d steps: %w", s.name, len(steps), playErr)
	case len(got) != len(want):
		return fmt.Errorf("%s: the script has %d steps, but its recording has %d: record it again", s.name, len(got), len(want))
	}
	return nil
}

// runKept plays the random sequences that were kept as regression tests.
func runKept(ctx context.Context, dial Dialer, files fs.FS, report *Report) error {
	all, err := readKept(files)
	if err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		steps, err := Sequence(ctx, dial, name, all[name].Moves)
		if err != nil {
			return fmt.Errorf("%s, after %d steps: %w", name, len(steps), err)
		}
		differences, err := CompareSteps(name, steps, all[name].Steps)
		if err != nil {
			return err
		}
		report.Steps += len(steps)
		report.Differences = append(report.Differences, differences...)
	}
	return nil
}

func compareStep(script string, got, want Step) []Difference {
	c := &compare{script: script, step: fmt.Sprintf("%s v%d", want.Name, want.Version)}
	if got.Name != want.Name || got.Key != want.Key || got.Version != want.Version {
		c.differ("step", got.Name, want.Name)
		return c.differences
	}
	// Compare the requests too, to detect that the responses belong to different requests.
	if !reflect.DeepEqual(got.Request, want.Request) {
		c.values("request", "request", got.Request, want.Request)
	}
	api := kmsg.NameForKey(want.Key) + qualifier(want)
	c.values(api, api, got.Response, want.Response)
	return c.differences
}

// qualifier returns a label that distinguishes DescribeConfigs steps for brokers and groups from
// those for topics, because different exceptions apply to them.
func qualifier(s Step) string {
	if request, _ := s.Request.(map[string]any); s.Key == int16(kmsg.DescribeConfigs) {
		resources, _ := request["Resources"].([]any)
		for _, r := range resources {
			switch r.(map[string]any)["ResourceType"] {
			case float64(kmsg.ConfigResourceTypeBroker):
				return "(broker)"
			case float64(kmsg.ConfigResourceTypeGroupConfig):
				return "(group)"
			}
		}
	}
	return ""
}

func throughJSON(steps []Step) (again []Step, err error) {
	content, err := json.Marshal(steps)
	if err != nil {
		return nil, err
	}
	return again, json.Unmarshal(content, &again)
}

// player runs one script. It reconnects if the broker closes the connection.
type player struct {
	ctx     context.Context
	dial    Dialer
	client  *client
	symbols symbols
	steps   []Step
	err     error // the first error that stopped the script
	guest   *guest
	// restartBroker is set only in the scripts of a Part that restart the broker.
	restartBroker func() error
}

// guest is a second user, with its own connection.
type guest struct {
	dial   Dialer
	client *client
	// step selects the steps that are sent as this user: those whose name starts with it. If it is
	// empty, none are.
	step string
}

// asGuest switches the player to the second user's connection if the name step starts with
// p.guest.step. The returned function switches back.
func (p *player) asGuest(step string) func() {
	if p.guest == nil || p.guest.step == "" || !strings.HasPrefix(step, p.guest.step) {
		return func() {}
	}
	swap := func() {
		p.dial, p.guest.dial = p.guest.dial, p.dial
		p.client, p.guest.client = p.guest.client, p.client
	}
	swap()
	return swap
}

func play(ctx context.Context, dial Dialer, s script) ([]Step, error) {
	return (&player{ctx: ctx, dial: dial, symbols: symbols{}}).play(s)
}

func (p *player) play(s script) ([]Step, error) {
	s.run(p)
	if p.client != nil {
		p.client.conn.Close()
	}
	if p.guest != nil && p.guest.client != nil {
		p.guest.client.conn.Close()
	}
	return p.steps, p.err
}

// do sends a request in the given version and records the step. It returns nil if there is no
// response.
func (p *player) do(name string, version int16, req kmsg.Request) kmsg.Response {
	return p.doAs(name, version, version, req)
}

// doAs is like do, for a response whose version differs from the request's.
func (p *player) doAs(name string, version, responseVersion int16, req kmsg.Request) kmsg.Response {
	defer p.asGuest(name)()
	if !p.connected() {
		return nil
	}
	req.SetVersion(version)
	request := p.symbols.tree(req)
	resp, err := p.client.roundTrip(req, responseVersion)
	if err != nil {
		p.client.conn.Close()
		p.client = nil
		if !errors.Is(err, errClosed) {
			p.err = fmt.Errorf("%s v%d: %w", name, version, err)
			return nil
		}
	}
	step := Step{Name: name, Key: req.Key(), Version: version, Request: request}
	if resp != nil {
		p.symbols.learnFrom(resp)
		step.Response = p.symbols.tree(resp)
	}
	p.steps = append(p.steps, step)
	return resp
}

// send is like do, for a request without a response. It records no step.
func (p *player) send(version int16, req kmsg.Request) {
	if !p.connected() {
		return
	}
	req.SetVersion(version)
	if err := p.client.send(req); err != nil {
		p.err = err
	}
	if produce, ok := req.(*kmsg.ProduceRequest); ok && produce.Acks == 0 {
		time.Sleep(syncWait)
	}
}

// syncWait follows a produce request with acks=0. The reference does not sync a single replica, whereas
// odradek shows the records only once it has, and no response marks that moment.
const syncWait = 100 * time.Millisecond

// connected dials if necessary, and reports whether the script can continue.
func (p *player) connected() bool {
	if p.err != nil || p.client != nil {
		return p.err == nil
	}
	conn, err := p.dial(p.ctx)
	if err != nil {
		p.err = err
		return false
	}
	p.client = newClient(conn)
	return true
}

// id returns a topic's ID as seen in earlier responses. For an unknown name, it returns an ID that
// no topic has.
func (p *player) id(topic string) [16]byte {
	for id, name := range p.symbols {
		if name == topic {
			return id
		}
	}
	return [16]byte{0xde, 0xad, 1}
}
