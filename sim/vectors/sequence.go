package vectors

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Move describes one request of a generated sequence: its kind, its version, and the value chosen
// for each of its parameters (see Dimension). A move contains no member, producer or topic IDs,
// because each broker assigns its own. When it is played, it uses the IDs that the broker returned
// most recently.
type Move struct {
	Kind    string
	Version int16
	With    []string
}

// String describes the move in one line.
func (m Move) String() string {
	return fmt.Sprintf("%s (%s)", m.Kind, strings.Join(m.With, ", "))
}

// Dimension is one parameter of a move, with its possible values. The first is the default.
type Dimension struct {
	Name    string
	Options []string
}

// Kind is a type of move: an API and its parameters.
type Kind struct {
	Name       string
	Key        kmsg.Key
	Dimensions []Dimension

	run func(s *sequencer, version int16, with options)
}

// options maps each dimension of a move to its chosen value.
type options map[string]string

// Kinds returns all kinds of moves.
func Kinds() []Kind {
	return slices.Concat(dataMoves, topicMoves, configMoves, groupMoves, consumerMoves, shareMoves, transactionMoves, adminMoves)
}

// dims builds dimensions from alternating names and option lists.
func dims(pairs ...any) (all []Dimension) {
	for i := 0; i+1 < len(pairs); i += 2 {
		all = append(all, Dimension{pairs[i].(string), pairs[i+1].([]string)})
	}
	return all
}

// sequencer sends the requests of one sequence of Moves. Each sequence has its own topics, groups
// and transactional IDs, prefixed with the sequence's name. Topic "t0" has three partitions, "t1"
// is compacted and accepts only small batches, and "t2" does not exist.
type sequencer struct {
	*player
	name          string
	stepName      string // the step name of the current move
	classic       map[string]member
	consumers     map[string]member
	producers     map[string]*sequenceProducer
	delayDisabled map[string]bool
	// patient makes groups wait for their members as long as necessary, so that responses do not
	// depend on the machine's speed.
	patient  bool
	barriers int
}

// member identifies the member that joined a group most recently, with its latest generation or
// epoch.
type member struct {
	id         string
	generation int32
}

// sequenceProducer is a producer with its next sequence number for each partition.
type sequenceProducer struct {
	txnProducer
	next map[topicPartition]int32
}

// Sequence plays moves against a broker that Prepare has set up, and returns the requests and
// responses. A name must not be used twice on a cluster.
func Sequence(ctx context.Context, dial Dialer, name string, moves []Move) ([]Step, error) {
	return play(ctx, dial, script{name, func(p *player) { newSequencer(p, name).run(moves) }})
}

func newSequencer(p *player, name string) *sequencer {
	return &sequencer{player: p, name: name, classic: map[string]member{}, consumers: map[string]member{}, producers: map[string]*sequenceProducer{}, delayDisabled: map[string]bool{}}
}

func (s *sequencer) run(moves []Move) {
	byName := make(map[string]Kind)
	for _, k := range slices.Concat(Kinds(), permissionMoves) {
		byName[k.Name] = k
	}
	s.setUp()
	if s.guest != nil {
		s.awaitShareCoordinator(shareState{s.player, s.group("h0"), s.topic("t0"), 0}, shareState{s.player, s.group("s0"), s.topic("t0"), 0})
	}
	for _, m := range moves {
		k, known := byName[m.Kind]
		if !known || len(m.With) != len(k.Dimensions) {
			s.err = fmt.Errorf("unknown move: %v", m)
			return
		}
		with := make(options, len(m.With))
		for i, d := range k.Dimensions {
			with[d.Name] = m.With[i]
		}
		s.stepName = "drawn: " + m.String()
		if s.guest != nil {
			s.guest.step = s.stepName
		}
		k.run(s, m.Version, with)
	}
}

// setUp creates the topics that every sequence starts with.
func (s *sequencer) setUp() {
	const withoutConfigs = 4 // the last version whose response omits configs
	s.do("furnish", withoutConfigs, createTopicsRequest(
		topic(s.topic("t0"), 3, 1, "retention.ms", "-1"),
		topic(s.topic("t1"), 1, 1, "cleanup.policy", "compact", "max.message.bytes", "1000"),
		topic(s.topic("barrier"), 1, 1)))
	s.awaitLeaders(s.topic("t0"), 3)
	s.awaitLeaders(s.topic("t1"), 1)
	s.learn(s.topic("t0"))
	s.learn(s.topic("t1"))
	s.barrier()
	s.awaitProducerIDs()
}

// topic returns the name of one of this sequence's topics.
func (s *sequencer) topic(name string) string {
	if name == "" || strings.HasPrefix(name, "__") {
		return name
	}
	return s.name + "-" + name
}

func (s *sequencer) group(name string) string { return s.topic(name) }

// sendMove sends the current move's request and records it.
func (s *sequencer) sendMove(version int16, req kmsg.Request) kmsg.Response {
	return s.do(s.stepName, version, req)
}

// barrier waits until the node has applied all earlier metadata changes. It makes two dummy changes
// and waits for each to become visible. One is not enough, because Kafka is only known to have
// finished applying a change when the next one is visible.
func (s *sequencer) barrier() {
	for range 2 {
		s.barriers++
		value := fmt.Sprint(1_000_000_000 + s.barriers)
		req := incrementalAlterRequest(kmsg.ConfigResourceTypeTopic, s.topic("barrier"), change{"retention.ms", setConfig, &value})
		req.Version = 1
		s.await("a barrier", func() (bool, error) {
			_, err := s.client.roundTrip(req, req.Version)
			return err == nil, err
		})
		s.awaitConfig(s.topic("barrier"), "retention.ms", value)
	}
}

// Prepare sets up a fresh single-node cluster for sequences, and waits until its coordinators have
// loaded.
func Prepare(ctx context.Context, dial Dialer) error {
	_, err := play(ctx, dial, script{"prepare", func(p *player) {
		p.setUpTopic("prepare", 1)
		p.awaitGroupCoordinator()
		for i := range 32 {
			p.newTxnProducer(fmt.Sprint("prepare-", i))
		}
	}})
	return err
}

// CompareSteps compares two brokers' responses to the same sequence, where want is the reference's.
// The differences are in step order.
func CompareSteps(name string, got, want []Step) ([]Difference, error) {
	got, err := withoutIDs(got)
	if err != nil {
		return nil, err
	}
	if want, err = withoutIDs(want); err != nil {
		return nil, err
	}
	var all []Difference
	for i := range min(len(got), len(want)) {
		if rejectsOvertakingBatch(got[i], want[i]) {
			return all, nil // the logs differ from here on
		}
		all = append(all, compareStep(name, got[i], want[i])...)
	}
	if len(got) != len(want) && len(all) == 0 {
		return nil, fmt.Errorf("%s: %d steps, the reference has %d", name, len(got), len(want))
	}
	return all, nil
}

// memberID matches a member ID that a coordinator generated. It also matches the fixed IDs from
// clientMemberID, but withoutIDs does not mask those.
var memberID = regexp.MustCompile(`"MemberID":"[A-Za-z0-9_-]{22}"`)

// withoutIDs is like throughJSON, but masks the member IDs that coordinators generated.
func withoutIDs(steps []Step) (again []Step, err error) {
	content, err := json.Marshal(steps)
	if err != nil {
		return nil, err
	}
	content = memberID.ReplaceAllFunc(content, func(id []byte) []byte {
		if bytes.Contains(id, []byte(clientMemberIDA)) || bytes.Contains(id, []byte(clientMemberIDB)) {
			return id
		}
		return []byte(`"MemberID":"(drawn)"`)
	})
	return again, json.Unmarshal(content, &again)
}

// Versions returns the range of versions that a broker advertises for each API key.
func Versions(ctx context.Context, dial Dialer) (map[kmsg.Key][2]int16, error) {
	all := make(map[kmsg.Key][2]int16)
	_, err := play(ctx, dial, script{"versions", func(p *player) {
		resp, _ := p.do("versions", 0, kmsg.NewPtrApiVersionsRequest()).(*kmsg.ApiVersionsResponse)
		for _, k := range resp.ApiKeys {
			all[kmsg.Key(k.ApiKey)] = [2]int16{k.MinVersion, k.MaxVersion}
		}
	}})
	return all, err
}

// kept is a random sequence that is kept as a regression test, with Kafka's responses. It is stored
// in keptDirectory, in a file named after the sequence.
type kept struct {
	Moves []Move
	Steps []Step
}

const keptDirectory = "drawn"

// Keep records a sequence as a regression test. It plays the sequence against Kafka under the given
// name, and returns the name and content of the file to write.
func Keep(ctx context.Context, reference Dialer, name string, moves []Move) (file string, content []byte, err error) {
	steps, err := Sequence(ctx, reference, name, moves)
	if err != nil {
		return "", nil, err
	}
	encodedMoves, err := json.Marshal(moves)
	if err != nil {
		return "", nil, err
	}
	encodedSteps, err := linePerStep(steps)
	if err != nil {
		return "", nil, err
	}
	return path.Join(keptDirectory, name+".json"), fmt.Appendf(nil, "{\"Moves\":%s,\n\"Steps\":%s}\n", encodedMoves, encodedSteps), nil
}

// RecordKept records the sequences that were saved with Keep again, and passes the recordings to
// write. The parameter only is a regular expression that selects the sequences by name.
func RecordKept(ctx context.Context, dial Dialer, only string, files fs.FS, write func(file string, content []byte) error) error {
	wanted, err := regexp.Compile(only)
	if err != nil {
		return err
	}
	all, err := readKept(files)
	if err != nil {
		return err
	}
	if err := Prepare(ctx, dial); err != nil {
		return err
	}
	for name, k := range all {
		if !wanted.MatchString(name) {
			continue
		}
		file, content, err := Keep(ctx, dial, name, k.Moves)
		if err == nil {
			err = write(file, content)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}

// readKept returns the kept sequences by name.
func readKept(files fs.FS) (map[string]kept, error) {
	names, err := fs.Glob(files, keptDirectory+"/*.json")
	if err != nil {
		return nil, err
	}
	all := make(map[string]kept, len(names))
	for _, file := range names {
		content, err := fs.ReadFile(files, file)
		if err != nil {
			return nil, err
		}
		var k kept
		if err := json.Unmarshal(content, &k); err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		all[strings.TrimSuffix(path.Base(file), ".json")] = k
	}
	return all, nil
}
