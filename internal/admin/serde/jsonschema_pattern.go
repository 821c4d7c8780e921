package serde

import (
	"errors"
	"regexp"
	"time"

	"github.com/dlclark/regexp2/v2"
	"github.com/santhosh-tekuri/jsonschema/v6"

	"odradek/broker/base/pattern"
)

const (
	// backtrackingTimeMax limits the time for which one record is matched with backtracking patterns. The
	// last match can take as long again.
	backtrackingTimeMax = 2 * time.Second
	// backtrackingStackMax limits the memory of such a match, in entries.
	backtrackingStackMax = 1 << 20
)

// compilePattern prefers Go's engine, which takes linear time. Only backtracking can match the rest of
// ECMAScript's syntax, such as lookahead.
func (v *validator) compilePattern(text string, budget *pattern.Budget) jsonschema.Regexp {
	compiled, size, err := pattern.Compile(text, budget.Spend)
	if err == nil {
		return linearPattern{compiled, int64(size), v}
	}
	if errors.Is(err, pattern.ErrTooExpensive) {
		return uncheckedPattern(text) // The schema is rejected, because the budget is spent.
	}
	// \p{L} needs the Unicode mode, which forbids common escapes such as \_.
	for _, mode := range []regexp2.RegexOptions{regexp2.ECMAScript | regexp2.Unicode, regexp2.ECMAScript} {
		if compiled, err := regexp2.Compile(text, mode, regexp2.OptionMaxBacktrackingStackSize(backtrackingStackMax)); err == nil {
			compiled.MatchTimeout = backtrackingTimeMax
			return backtrackingPattern{compiled, v}
		}
	}
	return uncheckedPattern(text)
}

// linearPattern charges each match. size is an estimate of the number of instructions.
type linearPattern struct {
	*regexp.Regexp
	size      int64
	validator *validator
}

func (p linearPattern) MatchString(text string) bool {
	p.validator.charge(int64(len(text)) * (1 + p.size/8))
	return p.Regexp.MatchString(text)
}

// backtrackingPattern ends the validation once such patterns have used up their time.
type backtrackingPattern struct {
	*regexp2.Regexp
	validator *validator
}

func (p backtrackingPattern) MatchString(text string) bool {
	start := time.Now()
	matches, err := p.Regexp.MatchString(text)
	if p.validator.backtracked += time.Since(start); err != nil || p.validator.backtracked > backtrackingTimeMax {
		p.validator.slowPattern = p.String()
		panic(stopValidation{})
	}
	return matches
}

// uncheckedPattern replaces a regular expression of another dialect. It matches any text.
type uncheckedPattern string

func (p uncheckedPattern) String() string        { return string(p) }
func (uncheckedPattern) MatchString(string) bool { return true }
