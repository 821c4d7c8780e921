package simulator

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"odradek/broker/base/quote"
	"odradek/chaos"
	"odradek/cmd/internal/cli/cmdutil"
	"odradek/reports"
	"odradek/sim/coverage"
	"odradek/sim/host"
)

// buildCoverageGuest builds the guest with coverage counters through the Makefile, and selects it
// instead of the default guest.
func (o *simOptions) buildCoverageGuest(command *cobra.Command) error {
	root, err := cmdutil.ModuleRoot(command.Context())
	if err != nil {
		return fmt.Errorf("--coverage builds a guest with coverage counters, unless --guest names one: %w", err)
	}
	if err := coverage.BuildGuest(command.Context(), root, command.ErrOrStderr()); err != nil {
		return fmt.Errorf("--coverage: %w", err)
	}
	o.guestFile = filepath.Join(root, coverage.Guest)
	if here, err := os.Getwd(); err == nil && here == root {
		o.guestFile = coverage.Guest
	}
	return nil
}

// startCoverage creates the output directory and reads the guest's counter layout, before any
// simulation runs.
func (o *simOptions) startCoverage(program *host.Program) (err error) {
	if err := os.MkdirAll(o.coverageDir, 0o755); err != nil {
		return fmt.Errorf("--coverage: %w", err)
	}
	o.coverage, err = coverage.NewCampaign(program)
	if errors.Is(err, coverage.ErrNone) {
		return fmt.Errorf("--coverage: %s: %w (build a suitable guest with: make %s)", o.guestFile, err, coverage.Guest)
	}
	return err
}

// writeCoverage writes the coverage reports and prints a summary. It also does so for an
// interrupted campaign.
func (o *simOptions) writeCoverage(out io.Writer) error {
	if o.coverage == nil {
		return nil
	}
	ctx := context.Background()
	var source *coverage.Source
	origin := coverage.Origin{Command: o.coverageCommand(), Commit: "unknown"}
	if root, err := cmdutil.ModuleRoot(ctx); err == nil {
		source = coverage.SourceOf(ctx, root, o.coverage.Layout)
		if commit, date, machine, err := cmdutil.Provenance(ctx, root); err == nil {
			origin.Commit, origin.Date, origin.Machine = commit, date, machine
		}
	}
	var profile, page bytes.Buffer
	err := errors.Join(o.coverage.WriteProfile(&profile), reports.WriteCoverage(&page, o.coverage.Page(origin.Command, source)))
	for name, text := range map[string][]byte{"coverage.out": profile.Bytes(), "index.html": page.Bytes(), "packages.md": []byte(o.coverage.Markdown(origin))} {
		err = errors.Join(err, os.WriteFile(filepath.Join(o.coverageDir, name), text, 0o644))
	}
	if err != nil {
		return fmt.Errorf("--coverage: %w", err)
	}
	for _, f := range o.coverage.Failures() {
		fmt.Fprintf(out, "%s: look first at %s\n", strings.Join(f.Kinds, ", "), formatSuspects(f.Suspects))
	}
	all, _ := o.coverage.Shares()
	fmt.Fprintf(out, "reached %.1f %% of the broker's statements: see %s\n", all.Percent(), filepath.Join(o.coverageDir, "index.html"))
	return nil
}

// formatSuspects formats the three most suspicious functions.
func formatSuspects(all []coverage.Suspect) string {
	var words []string
	for _, s := range all[:min(len(all), 3)] {
		words = append(words, fmt.Sprintf("%s:%d %s (%.2f)", strings.TrimPrefix(s.Function.File, "odradek/"), s.Line, s.Function.Name, s.Score))
	}
	return strings.Join(words, ", ")
}

// coverageCommand returns the command line that reproduces the coverage result.
func (o *simOptions) coverageCommand() string {
	flags := "--seeds " + o.seeds
	if o.seeds == "" {
		flags = o.selectionFlags(o.seed)
	} else if o.planFile != "" {
		flags = "--plan " + quote.Shell(o.planFile) + " " + flags
	} else if o.length != chaos.RunDefault {
		flags += " --for " + o.length.String()
	}
	if o.shrink {
		flags += " --shrink"
	}
	return fmt.Sprintf("%s sim %s --coverage %s", programPath(), flags, o.coverageDir)
}
