// Package manpage implements `odradek man`, which writes a manual page for each command.
package manpage

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// Command returns `odradek man`. It is hidden, because only packaging and `make install` run it.
func Command() *cobra.Command {
	return &cobra.Command{
		Use:     "man DIR",
		Short:   "Write a manual page for each command into a directory",
		Example: "  odradek man /usr/local/share/man/man1",
		Hidden:  true,
		Args:    cobra.ExactArgs(1),
		RunE: func(command *cobra.Command, args []string) error {
			if err := os.MkdirAll(args[0], 0o755); err != nil {
				return err
			}
			return writeManPages(args[0], command.Root())
		},
	}
}

// writeManPages writes the page of a command and those of the commands below it.
func writeManPages(dir string, c *cobra.Command) error {
	var page strings.Builder
	writeManPage(&page, c)
	if err := os.WriteFile(filepath.Join(dir, manName(c)+".1"), []byte(page.String()), 0o644); err != nil {
		return err
	}
	for _, child := range c.Commands() {
		if child.IsAvailableCommand() {
			if err := writeManPages(dir, child); err != nil {
				return err
			}
		}
	}
	return nil
}

func manName(c *cobra.Command) string { return strings.ReplaceAll(c.CommandPath(), " ", "-") }

// writeManPage writes a page in the man macros of roff.
func writeManPage(page io.Writer, c *cobra.Command) {
	c.InitDefaultHelpFlag()
	c.InitDefaultVersionFlag()
	fmt.Fprintf(page, ".TH %q 1 \"\" odradek\n.SH NAME\n%s \\- %s\n", strings.ToUpper(manName(c)), escapeRoff(manName(c)), escapeRoff(c.Short))
	fmt.Fprintf(page, ".SH SYNOPSIS\n.B %s\n", escapeRoff(c.UseLine()))
	if c.Long != "" {
		fmt.Fprintf(page, ".SH DESCRIPTION\n%s\n", strings.ReplaceAll(escapeRoff(c.Long), "\n", "\n.PP\n"))
	}
	header := ".SH OPTIONS\n"
	c.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if f.Hidden {
			return
		}
		value, usage := pflag.UnquoteUsage(f)
		if standard := FlagDefault(f); standard != "" {
			usage += " (default " + standard + ")"
		}
		fmt.Fprintf(page, "%s.TP\n\\fB%s\\fR %s\n%s\n", header, escapeRoff("--"+f.Name), escapeRoff(value), escapeRoff(usage))
		header = ""
	})
	if c.Example != "" {
		fmt.Fprintf(page, ".SH EXAMPLES\n.nf\n%s\n.fi\n", escapeRoff(strings.Trim(c.Example, "\n")))
	}
	header = ".SH SEE ALSO\n"
	others := c.Commands()
	if c.HasParent() {
		others = append([]*cobra.Command{c.Parent()}, others...)
	}
	for _, other := range others {
		if other == c.Parent() || other.IsAvailableCommand() {
			fmt.Fprintf(page, "%s.BR %s (1)\n", header, escapeRoff(manName(other)))
			header = ""
		}
	}
}

// FlagDefault returns a flag's default as a user would type it, or "" if it is empty or false.
func FlagDefault(f *pflag.Flag) string {
	switch f.DefValue {
	case "", "[]", "false":
		return ""
	}
	return strings.Trim(f.DefValue, "[]")
}

// escapeRoff escapes text for roff, so that hyphens can be copied from the page and no line starts
// like a roff request.
func escapeRoff(text string) string {
	text = strings.NewReplacer(`\`, `\e`, "-", `\-`).Replace(text)
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		if strings.HasPrefix(line, ".") || strings.HasPrefix(line, "'") {
			lines[i] = `\&` + line
		}
	}
	return strings.Join(lines, "\n")
}
