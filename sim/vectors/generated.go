package vectors

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"slices"
	"sync"

	"github.com/klauspost/compress/zstd"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// generatedFile is the file that holds the sequences generated from seeds, with Kafka's responses.
// It has one line of JSON per sequence, and is compressed with zstd.
const generatedFile = "drawn.jsonl.zst"

// generatedLine is one line of generatedFile.
type generatedLine struct {
	Name string
	kept
}

// The range of lengths of generated sequences.
const (
	movesPerSequenceMin = 20
	movesPerSequenceMax = 60
)

// Draw generates a random sequence of requests (moves) from a seed, using only the given API
// versions. Each sequence uses only three families of moves, mostly with their default options.
// That is because a response depends on earlier requests only if they concern the same resources
// and mostly succeed.
func Draw(seed uint64, versions map[kmsg.Key][2]int16) []Move {
	r := rand.New(rand.NewPCG(seed, 0))
	others := [][]Kind{topicMoves, configMoves, groupMoves, consumerMoves, shareMoves, transactionMoves, adminMoves}
	r.Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
	families := [][]Kind{dataMoves, others[0], others[1]}
	plain := 0.6 + 0.35*r.Float64()
	moves := make([]Move, 0, movesPerSequenceMax)
	for n := movesPerSequenceMin + r.IntN(movesPerSequenceMax-movesPerSequenceMin+1); len(moves) < n; {
		family := families[r.IntN(len(families))]
		k := family[r.IntN(len(family))]
		served, ok := versions[k.Key]
		if !ok {
			continue
		}
		m := Move{Kind: k.Name, Version: served[0] + int16(r.IntN(int(served[1]-served[0])+1))}
		for _, d := range k.Dimensions {
			option := 0
			if r.Float64() >= plain {
				option = r.IntN(len(d.Options))
			}
			word := d.Options[option]
			if k.Name == "join" && word == "nobody" {
				word = "current" // otherwise the group would wait for the previous member
			}
			m.With = append(m.With, word)
		}
		moves = append(moves, m)
	}
	return moves
}

// errNondeterministic means that the reference responded differently to two runs of a sequence.
var errNondeterministic = errors.New("the responses differ between two runs")

// recordGenerated plays the sequence for a seed against Kafka twice, and returns the recording. It
// fails if the two runs differ, because responses that depend on timing cannot serve as expected
// results.
func recordGenerated(ctx context.Context, reference Dialer, seed uint64, versions map[kmsg.Key][2]int16) (line generatedLine, err error) {
	line.Name, line.Moves = fmt.Sprintf("drawn-%d", seed), Draw(seed, versions)
	if line.Steps, err = line.play(ctx, reference, 1); err != nil {
		return line, err
	}
	again, err := line.play(ctx, reference, 2)
	if err != nil {
		return line, err
	}
	differences, err := CompareSteps(line.Name, again, line.Steps)
	if err == nil && len(differences) > 0 {
		err = fmt.Errorf("%w: %s", errNondeterministic, differences[0])
	}
	return line, err
}

// play plays the sequence on a cluster, where n numbers the attempt. Each attempt includes n in its
// resource names, so that it does not see the resources of earlier attempts. In the returned steps,
// those names are changed back to use l.Name.
func (l *generatedLine) play(ctx context.Context, dial Dialer, n int) ([]Step, error) {
	name := fmt.Sprintf("%s-%d", l.Name, n)
	steps, err := play(ctx, dial, script{name, func(p *player) {
		s := newSequencer(p, name)
		s.patient = true
		s.run(l.Moves)
	}})
	if err != nil {
		return nil, fmt.Errorf("%s, after %d steps: %w", name, len(steps), err)
	}
	text, err := json.Marshal(steps)
	if err != nil {
		return nil, err
	}
	var renamed []Step
	return renamed, json.Unmarshal(bytes.ReplaceAll(text, []byte(name), []byte(l.Name)), &renamed)
}

// encodeGenerated returns the content of generatedFile.
func encodeGenerated(lines []generatedLine) ([]byte, error) {
	var file bytes.Buffer
	compressed, err := zstd.NewWriter(&file, zstd.WithEncoderLevel(zstd.SpeedBestCompression), zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(8<<20))
	if err != nil {
		return nil, err
	}
	encoder := json.NewEncoder(compressed)
	for _, line := range lines {
		if err := encoder.Encode(line); err != nil {
			return nil, err
		}
	}
	err = compressed.Close()
	return file.Bytes(), err
}

// knownDifferences lists the sequences in which odradek deliberately differs from the reference,
// with the reason.
var knownDifferences = map[string]string{
	"drawn-67":  "a regular expression is resolved immediately, which bumps the group epoch; the reference resolves it asynchronously",
	"drawn-70":  "uncommitted transactional offsets do not create a group",
	"drawn-107": "an offset beyond the log end has no lag; the reference returns a negative lag",
	"drawn-119": "a rejected member leaves no empty group behind",
}

// playersMax limits how many sequences are played concurrently. Some spend time waiting for group
// members.
const playersMax = 8

// RunDrawn plays every n-th of the recorded sequences that Draw generated, and compares the
// broker's responses with the recordings. The broker must meet the requirements of Run, and errors
// have the same meaning as there.
func RunDrawn(ctx context.Context, dial Dialer, files fs.FS, n int) (report Report, err error) {
	lines, err := readGenerated(files)
	if err != nil {
		return report, err
	}
	if err := Prepare(ctx, dial); err != nil {
		return report, err
	}
	differences, errs := make([][]Difference, len(lines)), make([]error, len(lines))
	var players sync.WaitGroup
	slots := make(chan struct{}, playersMax)
	for i := range lines {
		if _, differs := knownDifferences[lines[i].Name]; differs || i%n != 0 {
			continue
		}
		report.Steps += len(lines[i].Steps)
		slots <- struct{}{}
		players.Go(func() {
			differences[i], errs[i] = lines[i].compare(ctx, dial)
			<-slots
		})
	}
	players.Wait()
	report.Differences = slices.Concat(differences...)
	return report, errors.Join(errs...)
}

func readGenerated(files fs.FS) (lines []generatedLine, err error) {
	file, err := files.Open(generatedFile)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	text, err := zstd.NewReader(file)
	if err != nil {
		return nil, err
	}
	defer text.Close()
	for decoder := json.NewDecoder(text); ; {
		var line generatedLine
		if err := decoder.Decode(&line); errors.Is(err, io.EOF) {
			return lines, nil
		} else if err != nil {
			return nil, fmt.Errorf("%s: %w", generatedFile, err)
		}
		lines = append(lines, line)
	}
}

// attemptsMax is how many times a sequence is played before a difference is reported. Retries are
// needed because groups wait only a tenth of a second for members, and a busy machine may not send
// a member's request in time.
const attemptsMax = 3

// compare plays the sequence, and returns the differences if every attempt has some.
func (l *generatedLine) compare(ctx context.Context, dial Dialer) (differences []Difference, err error) {
	for n := range attemptsMax {
		steps, err := l.play(ctx, dial, n+1)
		if err != nil {
			return nil, err
		}
		if differences, err = CompareSteps(l.Name, steps, l.Steps); err != nil || len(differences) == 0 {
			return nil, err
		}
	}
	return differences, nil
}
