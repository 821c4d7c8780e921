package findings

import (
	"bytes"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"odradek/chaos/apps/traffic"
)

// The events in this file are not Kafka traffic, so they only suggest why an instance dropped a record.

// keyBytesMin is the length below which a key would match unrelated words of a program's output.
const keyBytesMin = 3

// addOutput adds the lines in which instances mention a key of the story. If a record was abandoned, a
// condensed story shows the first of them, which is often the error that the program ignored.
func (s *story) addOutput() {
	var keys [][]byte
	for _, p := range s.places {
		if key := p.content.key; len(key) >= keyBytesMin && !slices.ContainsFunc(keys, func(k []byte) bool { return bytes.Equal(k, key) }) {
			keys = append(keys, key)
		}
	}
	shown := false
	for _, line := range s.x.log.Lines {
		if !slices.ContainsFunc(keys, func(key []byte) bool { return containsWord(line.Text, string(key)) }) {
			continue
		}
		importance := detail
		if work := s.processes[s.x.processAt(line.Instance, line.At)]; !shown && s.abandoned(work) {
			importance, shown = essential, true
		}
		s.steps = append(s.steps, rankedStep{traffic.Step{At: line.At, Machine: line.Instance, Text: "logs: " + printable(line.Text)}, importance})
	}
}

// abandoned reports whether a process dropped a record, or fetched one for which no process has an
// output. The last record of a partition is never committed if it fails. work may be nil.
func (s *story) abandoned(work *involvement) bool {
	if work == nil || !work.fetched {
		return false
	}
	for _, other := range s.processes {
		if other.produced {
			return work.dropped()
		}
	}
	return true
}

// containsWord reports whether word occurs in text without a letter or digit next to it, so that
// order-1 does not match order-12.
func containsWord(text, word string) bool {
	inWord := func(r rune, _ int) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) }
	for from := 0; ; from++ {
		i := strings.Index(text[from:], word)
		if i < 0 {
			return false
		}
		if from += i; !inWord(utf8.DecodeLastRuneInString(text[:from])) && !inWord(utf8.DecodeRuneInString(text[from+len(word):])) {
			return true
		}
	}
}

// printable replaces control characters, such as the escape sequences of a colored log.
func printable(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return ' '
		}
		return r
	}, text)
}

// addPowerLosses adds the next power loss of each instance that dropped a record. The instance may
// have kept the record in a file, across any number of kills. It returns the processes that ended.
func (s *story) addPowerLosses() (ended []*traffic.Process) {
	for i := range s.x.log.Processes {
		p := &s.x.log.Processes[i]
		if work := s.processes[p]; work == nil || !work.dropped() {
			continue
		}
		if next := s.x.nextPowerLoss(p); next != nil && next != p && !s.promote(endStep(next), essential) {
			s.steps, ended = append(s.steps, rankedStep{endStep(next), essential}), append(ended, next)
		}
	}
	return ended
}

// nextPowerLoss returns p or the first later process of its instance that lost power, or nil.
func (x *index) nextPowerLoss(p *traffic.Process) *traffic.Process {
	for _, other := range x.processes[p.Instance] {
		if other.From >= p.From && other.End == traffic.LostPower {
			return other
		}
	}
	return nil
}

// dependencyDelay is how long after a fetch a fault of another service may explain a dropped record.
const dependencyDelay = 2 * time.Second

// hitsDependency reports whether a fault affected another service when an instance fetched a record
// for which it never sent an output.
func (s *story) hitsDependency(f traffic.Fault) bool {
	for i := range s.x.log.Processes {
		p := &s.x.log.Processes[i]
		work := s.processes[p]
		if !s.abandoned(work) || work.unconfirmed || f.From > min(work.fetchedAt+dependencyDelay, work.last) || f.To < work.fetchedAt {
			continue
		}
		if f.Aimed && f.BeyondCluster && slices.Contains(f.Machines, p.Instance) || slices.ContainsFunc(f.Machines, func(machine string) bool {
			others := s.x.processes[machine]
			return len(others) > 0 && others[0].Service != p.Service
		}) {
			return true
		}
	}
	return false
}
