package deadletters

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/internal/admin/groups"
)

// Plan describes what Send would do.
type Plan struct {
	States map[State]int  `json:"states"` // the number of letters in each state
	Topics map[string]int `json:"topics"` // the number of records for each source topic
	// Unverified counts those of them for which the topic does not confirm what the letter claims.
	Unverified map[string]int `json:"unverified,omitempty"`
	Warnings   []string       `json:"warnings,omitempty"`
}

// Plan calls visit like Each, and summarizes the letters. It changes nothing.
func (q *Queue) Plan(ctx context.Context, visit func(Letter, *kgo.Record)) (Plan, error) {
	p := Plan{States: map[State]int{}, Topics: map[string]int{}, Unverified: map[string]int{}}
	err := q.Each(ctx, func(l Letter, r *kgo.Record) error {
		if p.States[l.State]++; l.State == Ready {
			if p.Topics[r.Topic]++; !l.verified {
				p.Unverified[r.Topic]++
			}
			if l.warning != "" && !slices.Contains(p.Warnings, l.warning) {
				p.Warnings = append(p.Warnings, l.warning)
			}
		}
		visit(l, r)
		return nil
	})
	if err == nil && len(p.Topics) > 0 {
		p.Warnings = append(slices.Concat(q.groupWarnings(ctx, slices.Sorted(maps.Keys(p.Topics))), p.Warnings),
			"The records arrive after newer ones with the same key. In a compacted topic, they replace them.",
			fmt.Sprintf("The letters stay in %s. Topic %s records which were sent, and is created if necessary.", q.name, q.receiptTopic()))
	}
	if warning := q.Warning(); warning != "" {
		p.Warnings = append(p.Warnings, warning)
	}
	return p, err
}

// UnverifiedText continues a sentence that has the number of records for a topic.
func (p Plan) UnverifiedText(topic string) string {
	if p.Unverified[topic] == 0 {
		return ""
	}
	return fmt.Sprintf(", of which %d can't be verified against that topic", p.Unverified[topic])
}

// Warning explains why the states of the last Each are uncertain. It is empty if they are not.
func (q *Queue) Warning() string {
	if !q.receiptsDenied {
		return ""
	}
	return fmt.Sprintf("You may not read topic %s, so you can't send letters back, and some may already have been sent.", q.receiptTopic())
}

// groupWarnings names the groups that the user may describe. It ignores errors, because the
// warning also holds without names.
func (q *Queue) groupWarnings(ctx context.Context, topics []string) (warnings []string) {
	listed, _ := groups.List(ctx, q.client)
	progress, _ := groups.ProgressOfAll(ctx, q.client, listed)
	for _, topic := range topics {
		var names []string
		for _, g := range listed {
			if slices.ContainsFunc(progress[g.Group], func(r groups.Row) bool { return r.Topic == topic }) {
				names = append(names, g.Group)
			}
		}
		text := fmt.Sprintf("Every group that reads %s will see these records again, not only the one that failed.", topic)
		if len(names) > 0 {
			text += fmt.Sprintf(" This includes %s.", strings.Join(names, ", "))
		}
		warnings = append(warnings, text)
	}
	return warnings
}
