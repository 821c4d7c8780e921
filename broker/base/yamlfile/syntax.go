package yamlfile

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
)

const (
	nonBreaking     = "\u00a0"
	nonBreakingHint = "replace the non-breaking space"
)

// oddSpace matches a line that is indented with a tab, or has a non-breaking space before any comment.
var oddSpace = regexp.MustCompile(`^[ -]*\t|^[^#]*` + nonBreaking)

// SpaceHint returns a suffix for an error about a line that has a non-breaking space, or "".
func SpaceHint(line string) string {
	if strings.Contains(line, nonBreaking) {
		return "; " + nonBreakingHint
	}
	return ""
}

var separator = regexp.MustCompile(`^(-|\S+:)?` + nonBreaking)

// rejectNonBreaking rejects a non-breaking space that was meant as indentation or as a separator. To
// YAML it is a letter, so the document is valid, but has another structure than the user sees.
func (d *Document) rejectNonBreaking(n *yaml.Node) {
	if n.Kind == yaml.ScalarNode && n.Style == 0 && separator.MatchString(n.Value) {
		d.Fail(n, "invalid YAML")
	}
	for _, child := range n.Content {
		d.rejectNonBreaking(child)
	}
}

// causes explains the usual syntax errors, for which the parser's messages are obscure.
var causes = []struct {
	line *regexp.Regexp
	hint string
}{
	{regexp.MustCompile(`^[ -]*\t`), "indent with spaces, not tabs"},
	{regexp.MustCompile(nonBreaking), nonBreakingHint},
	{regexp.MustCompile("^```"), "remove the Markdown fence"},
	{regexp.MustCompile(`: \*(\W|$)`), `write * as "*"`},
}

var parserMessage = regexp.MustCompile(`(?s)^(?:yaml: )?(?:line (\d+): )?(.*)`)

// syntaxError rewords an error of the parser, whose line number may be off by one, and is missing
// for the first line.
func syntaxError(name string, lines []string, err error) error {
	parts := parserMessage.FindStringSubmatch(err.Error())
	reported, _ := strconv.Atoi(parts[1]) // A missing number counts as 0.
	for number := max(reported-1, 1); number <= min(reported+1, len(lines)); number++ {
		for _, cause := range causes {
			if cause.line.MatchString(lines[number-1]) {
				return fmt.Errorf("%s:%d: invalid YAML: %s; %s", name, number, parts[2], cause.hint)
			}
		}
	}
	// The parser may name the start of the enclosing block instead. An invisible character elsewhere is
	// then likely to be the cause, but not certain.
	if i := slices.IndexFunc(lines, oddSpace.MatchString); i >= 0 {
		parts[2] += fmt.Sprintf("%s in line %d", cmp.Or(SpaceHint(lines[i]), "; replace the tab"), i+1)
	}
	return fmt.Errorf("%s: invalid YAML: %s", strings.TrimSuffix(name+":"+parts[1], ":"), parts[2])
}
