package simulator

import (
	"bytes"
	"fmt"
	"io"
	"os"

	"github.com/spf13/pflag"

	"odradek/broker/base/textfile"
	"odradek/chaos"
	"odradek/reports"
)

// planFileBytesMax limits what is read of the file of --plan: the largest plan, and the rest of a
// report.
const planFileBytesMax = 128 << 20

// planFlag is the flag --plan, and the content of its file.
type planFlag struct {
	planFile string
	planText []byte // set by read
	reseeds  bool   // --seed or --seeds replaces the file's seed
}

func (p *planFlag) register(flags *pflag.FlagSet) {
	flags.StringVar(&p.planFile, "plan", "", "read the plan from this file, or from this page of --report, instead of generating it; --seed or --seeds replaces its seed")
}

// read reads the file, if there is one. It may be a pipe, which can be read only once.
func (p *planFlag) read(flags *pflag.FlagSet) error {
	if p.planFile == "" {
		return nil
	}
	p.reseeds = flags.Changed("seed") || flags.Changed("seeds")
	file, err := os.Open(p.planFile)
	if err != nil {
		return err
	}
	defer file.Close()
	text, err := io.ReadAll(io.LimitReader(file, planFileBytesMax))
	if err == nil {
		p.planText, err = textfile.Decode(text)
	}
	if err == nil && bytes.HasPrefix(bytes.TrimSpace(p.planText), []byte("<")) {
		p.planText, err = reports.PlanFile(p.planText)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", p.planFile, err)
	}
	return nil
}

// filePlan returns a new copy of the file's plan. It has the given seed if a flag selects one.
func (p *planFlag) filePlan(seed uint64) (chaos.Plan, error) {
	plan, err := chaos.ReadPlan(bytes.NewReader(p.planText))
	if err != nil {
		return plan, fmt.Errorf("%s: %w", p.planFile, err)
	}
	if p.reseeds {
		plan.Seed = seed
	}
	return plan, nil
}
