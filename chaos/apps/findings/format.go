package findings

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/chaos"
	"odradek/chaos/apps/traffic"
)

// Summary returns what a finding is about, in one line and without its kind.
func Summary(f traffic.Finding) string {
	if len(f.Records) > 1 {
		return fmt.Sprintf("%s (the first of %d records)", f.Text, len(f.Records))
	}
	return f.Text
}

// Print writes the warnings with their advice, and then the other findings with their story and their
// records too.
func Print(w io.Writer, found []traffic.Finding) {
	for _, f := range found {
		if f.Warning {
			fmt.Fprintf(w, "warning: %s: %s\n", f.Kind, Summary(f))
			PrintAdvice(w, f)
		}
	}
	for _, f := range found {
		if !f.Warning {
			fmt.Fprintf(w, "%s: %s\n", f.Kind, Summary(f))
			PrintStory(w, f.Story)
			printRecords(w, f.Records)
			PrintAdvice(w, f)
		}
	}
}

// printedRecordsMax is how many of a finding's records are printed: as many as an input has by default.
const printedRecordsMax = 100

func printRecords(w io.Writer, names []string) {
	if len(names) < 2 {
		return
	}
	items := slices.Clone(names[:min(len(names), printedRecordsMax)])
	if more := len(names) - len(items); more > 0 {
		items = append(items, fmt.Sprintf("and %d more, which --report lists", more))
	}
	for i := range len(items) - 1 {
		items[i] += ","
	}
	printItems(w, "    affected:", items)
}

// nameEach returns the name of each record.
func nameEach[T any](records []T, name func(T) string) (names []string) {
	for _, r := range records {
		names = append(names, name(r))
	}
	return names
}

func (r *stored) name() string { return fmt.Sprintf("%s (%s)", r, r.content) }

func (s *send) name() string { return s.content.String() }

// adviceWidth is the number of columns at which advice is wrapped.
const adviceWidth = 100

// PrintAdvice writes a finding's advice, indented and wrapped.
func PrintAdvice(w io.Writer, f traffic.Finding) { PrintWrapped(w, "    advice:", f.Advice) }

// PrintWrapped writes a text to the right of a label, unless the text is empty.
func PrintWrapped(w io.Writer, label, text string) {
	if text != "" {
		printItems(w, label, strings.Fields(text))
	}
}

// printItems writes items to the right of a label, and breaks lines only between them.
func printItems(w io.Writer, label string, items []string) {
	line := label
	for _, word := range items {
		if len(line)+1+len(word) > adviceWidth {
			fmt.Fprintln(w, line)
			line = strings.Repeat(" ", len(label))
		}
		line += " " + word
	}
	fmt.Fprintln(w, line)
}

// PrintStory writes one indented line per step.
func PrintStory(w io.Writer, story []traffic.Step) {
	width := 0
	for _, step := range story {
		width = max(width, len(actor(step)))
	}
	for _, step := range story {
		fmt.Fprintf(w, "    %8s  %-*s  %s\n", formatTime(step.At), width, actor(step), step.Text)
	}
}

func actor(step traffic.Step) string {
	if step.Fault && step.Machine == "" {
		return "fault"
	}
	return step.Machine
}

func formatTime(at time.Duration) string { return fmt.Sprintf("%.3fs", at.Seconds()) }

func formatAcks(acks int16) string {
	if acks == acksAll {
		return "acks=all"
	}
	return fmt.Sprintf("acks=%d", acks)
}

func formatTimes(n int) string {
	switch n {
	case 0:
		return "not"
	case 1:
		return "once"
	case 2:
		return "twice"
	}
	return fmt.Sprintf("%d times", n)
}

func errorName(code int16) string {
	if err := kerr.TypedErrorForCode(code); err != nil && err.Code == code {
		return err.Message
	}
	return fmt.Sprintf("error %d", code)
}

// quotedBytesMax limits how much of a key or value is shown. It fits a UUID with a prefix.
const quotedBytesMax = 60

// String names a record by its key, or by its value if it has no key.
func (c *content) String() string {
	if len(c.key) == 0 {
		return describeField(chaos.ValueField, c.value)
	}
	return describeField(chaos.KeyField, c.key)
}

func describeField(field chaos.Field, data []byte) string {
	if len(data) > quotedBytesMax {
		return fmt.Sprintf("%s %q…", field, data[:quotedBytesMax])
	}
	return fmt.Sprintf("%s %q", field, data)
}

func (p *partition) String() string { return fmt.Sprintf("%s/%d", p.Topic, p.Index) }

func (p *partition) position(offset int64) string { return fmt.Sprintf("%s@%d", p, offset) }

// String returns the position of a record, or the name of its sink or HTTP source.
func (r *stored) String() string {
	if t := r.partition.topic; t.external() {
		return t.name
	}
	return r.partition.position(r.offset)
}
