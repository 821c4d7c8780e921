package jsonschema

import (
	"errors"
	"fmt"
	"regexp"
	"regexp/syntax"
	"strings"

	"odradek/broker/base/pattern"
)

// checkedBytesMax is the length of the longest regular expression whose syntax is checked. Longer
// ones are accepted unchecked.
const checkedBytesMax = 4 << 10

// plainSyntax simplifies a regular expression before its syntax is checked, by replacing special
// groups, Unicode classes and counted repetitions with literals. Java and ECMAScript support more
// forms of these than Go does, and expanding them is expensive.
var plainSyntax = strings.NewReplacer(`\\`, `\\`, `\(`, `\(`, `(?`, `(x`, `\p`, `p`, `\P`, `P`, `{`, `_`)

// checkPattern rejects a pattern that is malformed in every dialect of regular expressions.
func checkPattern(expression string) error {
	if len(expression) > checkedBytesMax || strings.Contains(expression, "(?x") { // The x flag allows comments.
		return nil
	}
	_, err := syntax.Parse(plainSyntax.Replace(expression), syntax.Perl)
	if problem, ok := errors.AsType[*syntax.Error](err); ok {
		switch problem.Code {
		case syntax.ErrMissingParen, syntax.ErrUnexpectedParen, syntax.ErrMissingBracket,
			syntax.ErrTrailingBackslash, syntax.ErrMissingRepeatArgument:
			return fmt.Errorf("invalid pattern %q: %s", expression, problem.Code)
		}
	}
	return nil
}

// compileWeight converts the steps of package pattern to those of a comparison. It limits the
// compiled patterns that a comparison holds to about 25 MiB.
const compileWeight = 2

// matcher is a compiled pattern of patternProperties.
type matcher struct {
	compiled *regexp.Regexp // nil if the pattern uses syntax that Go lacks, such as (?!...)
	size     int            // an estimate of the number of instructions
}

// matchesName reports whether a property name matches a pattern. A pattern is compiled only when a
// comparison needs it, and the cost is charged to that comparison.
func (c *comparison) matchesName(expression, name string) bool {
	if !c.Spend(1 + len(expression)/32) {
		return false
	}
	m, ok := c.matchers[expression]
	if !ok {
		spend := func(steps int) bool { return c.Spend(compileWeight * steps) }
		m.compiled, m.size, _ = pattern.Compile(expression, spend) // see matcher.compiled
		c.matchers[expression] = m
	}
	return m.compiled != nil && c.Spend(m.size*(1+len(name)/16)) && m.compiled.MatchString(name)
}
