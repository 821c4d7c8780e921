package chaos

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// A Pipeline declares that a user's program carries every record of one topic to another.
type Pipeline struct {
	From       string      `json:"from"`
	To         string      `json:"to"`
	Guarantees []Guarantee `json:"guarantees"`
	// These fields complete the two ends; see End.
	FromID    Field  `json:"from_id,omitempty"`
	FromMatch string `json:"from_match,omitempty"`
	FromWhere Filter `json:"from_where,omitempty"`
	ToID      Field  `json:"to_id,omitempty"`
	ToMatch   string `json:"to_match,omitempty"`
	ToWhere   Filter `json:"to_where,omitempty"`
	// Or lists the targets that an input may reach instead of To, such as a dead-letter topic.
	Or []End `json:"or,omitempty"`
}

// Source returns the end that holds the inputs.
func (p Pipeline) Source() End { return End{p.From, p.FromID, p.FromWhere, p.FromMatch} }

// Targets returns the ends of which an input must reach one: To, and then its alternatives.
func (p Pipeline) Targets() []End {
	return append([]End{{p.To, p.ToID, p.ToWhere, p.ToMatch}}, p.Or...)
}

// A Guarantee is what a Pipeline promises for each input.
type Guarantee string

// The guarantees of a pipeline.
const (
	AtLeastOnce Guarantee = "at-least-once"
	ExactlyOnce Guarantee = "exactly-once"
	InOrder     Guarantee = "in-order"
)

var guarantees = []Guarantee{AtLeastOnce, ExactlyOnce, InOrder}

// ParsePipeline parses FROM:TO:GUARANTEE[,GUARANTEE], and validates the result.
func ParsePipeline(text string) (Pipeline, error) {
	parts := strings.Split(text, ":")
	if len(parts) != 3 {
		return Pipeline{}, errors.New("must be FROM:TO:GUARANTEE[,GUARANTEE], such as orders:payments:at-least-once")
	}
	p := Pipeline{From: parts[0], To: parts[1]}
	for name := range strings.SplitSeq(parts[2], ",") {
		p.Guarantees = append(p.Guarantees, Guarantee(strings.ToLower(strings.TrimSpace(name))))
	}
	return p, p.Validate()
}

// String returns the pipeline in the format of ParsePipeline, or as its Entry if that format cannot
// express it.
func (p Pipeline) String() string {
	if !p.Source().ByKey() || !p.Targets()[0].ByKey() || len(p.Or) > 0 {
		return p.Entry()
	}
	return p.From + ":" + p.To + ":" + p.joinGuarantees(",")
}

// Entry returns the pipeline as it is written in a services file, on one line.
func (p Pipeline) Entry() string {
	text := fmt.Sprintf("{from: %s, to: %s", p.Source(), p.Targets()[0])
	if len(p.Or) > 0 {
		ends := make([]string, len(p.Or))
		for i, e := range p.Or {
			ends[i] = e.String()
		}
		text += ", or: [" + strings.Join(ends, ", ") + "]"
	}
	return text + ", guarantees: [" + p.joinGuarantees(", ") + "]}"
}

func (p Pipeline) joinGuarantees(separator string) string {
	names := make([]string, len(p.Guarantees))
	for i, g := range p.Guarantees {
		names[i] = string(g)
	}
	return strings.Join(names, separator)
}

// Has reports whether the pipeline declares a guarantee.
func (p Pipeline) Has(g Guarantee) bool { return slices.Contains(p.Guarantees, g) }

// Validate checks the names of the topics, fields and guarantees. The topics need not be in the
// plan, because a program may create its own.
func (p Pipeline) Validate() error {
	if err := p.Source().check(); err != nil {
		return err
	}
	if len(p.Or) > alternativesMax {
		return fmt.Errorf("or may list at most %d targets, got %d", alternativesMax, len(p.Or))
	}
	for _, target := range p.Targets() {
		if err := target.check(); err != nil {
			return err
		}
		if target.Topic == p.From {
			return fmt.Errorf("from and to must be different topics, got %q twice", p.From)
		}
	}
	if len(p.Guarantees) == 0 {
		return fmt.Errorf("at least one guarantee is required: %s, %s or %s", AtLeastOnce, ExactlyOnce, InOrder)
	}
	for _, g := range p.Guarantees {
		if !slices.Contains(guarantees, g) {
			return fmt.Errorf("a guarantee must be %s, %s or %s, got %q", AtLeastOnce, ExactlyOnce, InOrder, g)
		}
	}
	return nil
}

// The maximum number of pipelines of an app, and of alternatives of a pipeline.
const (
	pipelinesMax    = 64
	alternativesMax = 16
)

func checkPipelines(pipelines []Pipeline) error {
	if len(pipelines) > pipelinesMax {
		return fmt.Errorf("pipelines: too many pipelines: got %d, the maximum is %d", len(pipelines), pipelinesMax)
	}
	for i, p := range pipelines {
		if err := p.Validate(); err != nil {
			return fmt.Errorf("pipelines[%d]: %w", i, err)
		}
	}
	return nil
}

// ExcusesPipelines reports whether the plan's faults can break the pipelines of a correct program:
// the cluster need not recover, or may forget committed offsets, transactions or sequence numbers.
func (p *Plan) ExcusesPipelines() bool {
	return !p.Promises().Progress || p.mayLoseAcksAll(p.Cluster.offsetsTopic()) || p.forgetsProducers()
}
