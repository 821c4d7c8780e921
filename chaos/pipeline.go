package chaos

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// A Pipeline declares that a user's program carries every key of one topic to another.
type Pipeline struct {
	From       string      `json:"from"`
	To         string      `json:"to"`
	Guarantees []Guarantee `json:"guarantees"`
}

// A Guarantee is what a Pipeline promises for each key.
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

// String returns the pipeline in the format of ParsePipeline.
func (p Pipeline) String() string {
	names := make([]string, len(p.Guarantees))
	for i, g := range p.Guarantees {
		names[i] = string(g)
	}
	return p.From + ":" + p.To + ":" + strings.Join(names, ",")
}

// Has reports whether the pipeline declares a guarantee.
func (p Pipeline) Has(g Guarantee) bool { return slices.Contains(p.Guarantees, g) }

// Validate checks the names of the topics and guarantees. The topics need not be in the plan,
// because a program may create its own.
func (p Pipeline) Validate() error {
	for _, topic := range []string{p.From, p.To} {
		if !topicName().MatchString(topic) {
			return fmt.Errorf("from and to must be topic names, got %q", topic)
		}
	}
	if p.From == p.To {
		return fmt.Errorf("from and to must be different topics, got %q twice", p.From)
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

// pipelinesMax is the maximum number of pipelines of an app.
const pipelinesMax = 64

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
