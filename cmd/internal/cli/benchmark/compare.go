package benchmark

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"odradek/bench"
	"odradek/bench/compare"
	"odradek/bench/page"
)

// readResults reads what `bench --json` wrote into the files that match a pattern.
func readResults(pattern string) ([]*bench.Result, error) {
	files, err := filepath.Glob(pattern)
	if err != nil {
		return nil, err
	}
	if len(files) == 0 {
		return nil, fmt.Errorf("no file matches %s", pattern)
	}
	var results []*bench.Result
	for _, file := range files {
		result, err := compare.ReadResult(file)
		if err != nil {
			return nil, err
		}
		results = append(results, result)
	}
	return results, nil
}

// comparisonOptions holds the flags that describe the two arguments of a comparison.
type comparisonOptions struct {
	name, unit string
	figures    bool
}

func (o *comparisonOptions) flags(command *cobra.Command) {
	command.Flags().StringVar(&o.name, "name", "bench", "name of the workload in the output")
	command.Flags().BoolVar(&o.figures, "figures", false, "the arguments are files with one number per line, not patterns of result files")
	command.Flags().StringVar(&o.unit, "unit", "", "unit of the numbers, with --figures")
}

// rows compares the results of two sides. Each of the two arguments is a glob pattern for result
// files or, with --figures, a file with one number per line.
func (o *comparisonOptions) rows(patterns []string) ([]compare.Row, error) {
	if o.figures {
		ours, err := compare.ReadFigures(patterns[0])
		if err != nil {
			return nil, err
		}
		peer, err := compare.ReadFigures(patterns[1])
		return []compare.Row{{Name: o.name, Unit: o.unit, Ours: ours, Peer: peer}}, err
	}
	first, err := readResults(patterns[0])
	if err != nil {
		return nil, err
	}
	second, err := readResults(patterns[1])
	if err != nil {
		return nil, err
	}
	return compare.Rows(o.name, first, second), nil
}

func benchRowsCommand() *cobra.Command {
	var o comparisonOptions
	command := &cobra.Command{
		Use:     "rows OURS PEER",
		Short:   "Compare the results of two brokers: medians, ratios (ours to the peer's) and spread, one line per measure",
		Example: "  odradek bench rows --name 1KB 'ours-*.json' 'peer-*.json'",
		Args:    cobra.ExactArgs(2),
	}
	o.flags(command)
	command.RunE = func(command *cobra.Command, patterns []string) error {
		rows, err := o.rows(patterns)
		for _, row := range rows {
			fmt.Fprintln(command.OutOrStdout(), row.Line())
		}
		return err
	}
	return command
}

func benchDiffCommand() *cobra.Command {
	var o comparisonOptions
	var old, newer string
	command := &cobra.Command{
		Use:     "diff OLD NEW",
		Short:   "Compare the results of two versions, with a significance test",
		Example: "  odradek bench diff --name 1KB 'old-*.json' 'new-*.json'",
		Args:    cobra.ExactArgs(2),
	}
	o.flags(command)
	command.Flags().StringVar(&old, "old", "old", "name of the older version in the output")
	command.Flags().StringVar(&newer, "new", "new", "name of the newer version in the output")
	command.RunE = func(command *cobra.Command, patterns []string) error {
		rows, err := o.rows([]string{patterns[1], patterns[0]})
		if err != nil {
			return err
		}
		fmt.Fprint(command.OutOrStdout(), compare.Table(old, newer, rows))
		return nil
	}
	return command
}

func benchPageCommand() *cobra.Command {
	var p compare.Page
	var out []string
	command := &cobra.Command{
		Use:   "page DIRECTORY",
		Short: "Write a comparison page from a results directory of make bench-peer (NAME-SIDE-ROUND.json, NAME-SIDE.UNIT)",
		Example: "  odradek bench page --first ours --second peer --out page.md --out page.html results\n" +
			"  odradek bench page --first this --second v1 --commit abc --command 'make bench-compare REF=v1' --out page.html results",
		Args: cobra.ExactArgs(1),
	}
	flags := command.Flags()
	flags.StringVar(&p.Sides[0], "first", "ours", "side whose results are shown first; ratios are relative to the other")
	flags.StringVar(&p.Sides[1], "second", "peer", "side to compare with")
	flags.StringVar(&p.Commit, "commit", "", "measured commit, shown on the page")
	flags.StringVar(&p.Date, "date", "", "date of the measurement, shown on the page")
	flags.StringVar(&p.Machine, "machine", "", "description of the machine, shown on the page")
	flags.StringArrayVar(&p.Commands, "command", nil, "command that reproduces the figures, shown on the page; may be repeated")
	flags.StringArrayVar(&out, "out", nil, "output file: .md for a table, .html for a page with curves; may be repeated")
	if err := command.MarkFlagRequired("out"); err != nil {
		panic(err)
	}
	command.RunE = func(_ *cobra.Command, directory []string) (err error) {
		if p.Groups, err = compare.ReadGroups(directory[0], p.Sides[0], p.Sides[1]); err != nil {
			return err
		}
		if len(p.Groups) == 0 {
			return fmt.Errorf("%s: no results of %s and %s", directory[0], p.Sides[0], p.Sides[1])
		}
		for _, name := range out {
			if filepath.Ext(name) == ".html" {
				p.Curves = filepath.Base(name)
			}
		}
		for _, name := range out {
			if err := writeComparison(name, p); err != nil {
				return err
			}
		}
		return nil
	}
	return command
}

func writeComparison(name string, p compare.Page) error {
	switch filepath.Ext(name) {
	case ".md":
		return os.WriteFile(name, []byte(p.Markdown()), 0o644)
	case ".html":
		return writeMeasurement(name, page.Comparison(p))
	}
	return fmt.Errorf("--out %s: the name must end in .md or .html", name)
}
