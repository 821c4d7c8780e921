// Package pattern compiles regular expressions that come from clients. A few bytes can compile to
// megabytes, or take seconds to parse, so the cost is estimated first and charged to a budget.
package pattern

import (
	"errors"
	"regexp"
	"regexp/syntax"
	"strconv"
	"strings"
	"unicode/utf8"
)

// ErrTooExpensive means that a regular expression exceeds its budget.
var ErrTooExpensive = errors.New("expression too large")

// The costs of compiling, in steps.
const (
	byteSteps         = 20
	unicodeClassSteps = 2_000
	foldedRuneSteps   = 2 // for each character of a range, if case is ignored
	instructionSteps  = 20
)

// StepsMax is the budget of one expression in a request. It allows 100,000 instructions, which take
// about 20 MB to compile, and thus any list of names that fits in a string of Kafka's protocol.
const StepsMax = 2_000_000

// A Budget is a number of steps that are left.
type Budget int

// Spend subtracts steps, and reports whether the budget has covered them.
func (b *Budget) Spend(steps int) bool {
	*b -= Budget(steps)
	return *b >= 0
}

// Compile compiles an expression if spend accepts its costs. size is an estimate of the number of
// instructions. The error is ErrTooExpensive or a *syntax.Error.
func Compile(expression string, spend func(steps int) bool) (re *regexp.Regexp, size int, err error) {
	if size, err = charge(expression, spend); err != nil {
		return nil, 0, err
	}
	re, err = regexp.Compile(expression)
	return re, size, err
}

// expansionMax limits the instructions that counted repetitions may add to an expression in a
// request. A group keeps its compiled expressions, so a few bytes must not occupy megabytes.
const expansionMax = 10_000

// Check returns the size and the error that CompileWhole would, without compiling the expression.
func Check(expression string) (size int, err error) {
	size, err = charge(expression, new(Budget(StepsMax)).Spend)
	if size > 4*len(expression)+expansionMax {
		return 0, ErrTooExpensive
	}
	return size, err
}

// CompileWhole compiles an expression that must match an entire text, within StepsMax.
func CompileWhole(expression string) (re *regexp.Regexp, size int, err error) {
	if size, err = Check(expression); err != nil {
		return nil, 0, err
	}
	re, err = regexp.Compile("^(?:" + expression + ")$")
	return re, size, err
}

// charge spends the costs of parsing and compiling an expression, and returns its size.
func charge(expression string, spend func(steps int) bool) (size int, err error) {
	steps := byteSteps*len(expression) + unicodeClassSteps*strings.Count(strings.ToLower(expression), `\p`)
	mayIgnoreCase := strings.Count(expression, "(?") > strings.Count(expression, "(?:")
	if _, classes, ok := strings.Cut(expression, "["); ok && mayIgnoreCase {
		steps += foldedRuneSteps * rangeRunes(classes)
	}
	if !spend(steps) {
		return 0, ErrTooExpensive
	}
	tree, err := syntax.Parse(expression, syntax.Perl)
	if err != nil {
		return 0, err
	}
	if size = programSize(tree); !spend(instructionSteps * size) {
		return 0, ErrTooExpensive
	}
	return size, nil
}

// foldedRuneMax is above the last character that has a case.
const foldedRuneMax = 0x1f000

// rangeRunes returns an upper bound of the characters that the parser visits to add the other cases
// to the ranges in text. It takes every hyphen for a range.
func rangeRunes(text string) (runes int) {
	for {
		before, after, found := strings.Cut(text, "-")
		if !found {
			return runes
		}
		low, _ := utf8.DecodeLastRuneInString(before)
		if low < utf8.RuneSelf || low == utf8.RuneError {
			low = 0 // it may be the end of an escape
		}
		high, _ := utf8.DecodeRuneInString(after)
		if digits, ok := strings.CutPrefix(after, `\x{`); ok {
			end := len(digits) - len(strings.TrimLeft(digits, "0123456789abcdefABCDEF"))
			value, _ := strconv.ParseUint(digits[:end], 16, 21) // the maximum, if it is out of range
			high = rune(value)
		} else if high == '\\' {
			high = 0o777 // the largest of the other escapes
		}
		runes += max(int(min(high, foldedRuneMax)-low), 0)
		text = after
	}
}

func programSize(tree *syntax.Regexp) int {
	size := 1 + len(tree.Rune)
	if tree.Op == syntax.OpCharClass {
		size = 1 + min(len(tree.Rune), 8+len(tree.Rune)/8) // a table entry is smaller than an instruction
	}
	for _, sub := range tree.Sub {
		size += programSize(sub)
	}
	if tree.Op == syntax.OpRepeat {
		size *= max(tree.Min, tree.Max, 1)
	}
	return size
}
