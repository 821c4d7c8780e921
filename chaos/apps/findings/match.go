package findings

import (
	"fmt"
	"regexp"
	"strings"
	"sync"

	"odradek/chaos"
)

// patterns holds the compiled form of each End.Match, which the plan has validated.
var patterns sync.Map

// A byteRunes presents each byte as a character to package regexp, which would otherwise decode UTF-8.
type byteRunes struct{ *strings.Reader }

func (r byteRunes) ReadRune() (c rune, size int, err error) {
	b, err := r.ReadByte()
	return rune(b), 1, err
}

// locateID returns the range of the ID in the text of an end's field. It is empty if there is none.
func locateID(end chaos.End, text string) (from, to int) {
	if end.Match == "" {
		return 0, len(text)
	}
	pattern, compiled := patterns.Load(end.Match)
	if !compiled {
		pattern = regexp.MustCompile("(?s)" + end.Match) // a newline is a byte like any other
		patterns.Store(end.Match, pattern)
	}
	bounds := pattern.(*regexp.Regexp).FindReaderSubmatchIndex(byteRunes{strings.NewReader(text)})
	if len(bounds) > 2 {
		bounds = bounds[2:]
	}
	if bounds == nil || bounds[0] < 0 {
		return 0, 0
	}
	return bounds[0], bounds[1]
}

// laterID returns an ID in the rest of an output that would change the verdict if it counted, or "".
func (f *flow) laterID(end chaos.End, rest string) string {
	for from, to := locateID(end, rest); from < to; from, to = locateID(end, rest) {
		if it := f.byID[rest[from:to]]; it != nil && len(it.inputs) > 0 && (len(it.outputs) == 0 || f.Has(chaos.ExactlyOnce) || f.Has(chaos.InOrder)) {
			return it.id
		}
		rest = rest[to:]
	}
	return ""
}

// partialMatch returns a reason if the pattern of a target has matched only a part of an ID of the
// source, such as order-1 in order-12. That output could hide the loss of another input. It also does
// if an output has a further ID that matters. excluded holds the IDs that the source's
// filter excludes.
func (f *flow) partialMatch(excluded map[string]bool) string {
	lengths := map[int]bool{}
	for id := range excluded {
		lengths[len(id)] = true
	}
	for id := range f.byID {
		lengths[len(id)] = true
	}
	for _, t := range f.targets {
		if t.Match == "" {
			continue
		}
		for _, r := range t.records {
			text, longest := FieldText(t.IDField(), r.record()), ""
			from, to := locateID(t.End, text)
			for n := range lengths {
				for i := max(0, to-n); from < to && i <= min(from, len(text)-n); i++ {
					if id := text[i : i+n]; n > len(longest) && (f.byID[id] != nil || excluded[id]) {
						longest = id
					}
				}
			}
			if id := f.laterID(t.End, text[to:]); to > 0 && id != "" {
				return fmt.Sprintf("%s has a further match, %q, but match finds only the first; for a batch, name a member of its JSON elements as id, and otherwise make the expression match once", r, id)
			}
			if len(longest) > to-from {
				return fmt.Sprintf("match finds %q in %s, which is only a part of the ID %q; match all of the ID, or give all IDs the same length", text[from:to], r, longest)
			}
		}
	}
	return ""
}
