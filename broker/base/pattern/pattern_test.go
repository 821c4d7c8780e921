package pattern

import (
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"
)

func TestOrdinaryExpressionsMatchWholeNames(t *testing.T) {
	var names []string
	for i := range 1400 { // 32 KB
		names = append(names, fmt.Sprintf("%04d-eu-payment-events", i))
	}
	list := strings.Join(names, "|")
	for _, expression := range []string{list, `0042-\pL{1,20}-payment-events`, "(?i)" + list, `\d{4}-[a-z]{2}-[\w.-]{1,249}s`, `(?i)0042-\pL+-PAYMENT-events|x`, `(?i)0042-[a-zа-я\x{4e00}-\x{9fa5}]+-payment-events`} {
		re, _, err := CompileWhole(expression)
		if err != nil || !re.MatchString(names[42]) || re.MatchString("+"+names[42]) || re.MatchString(names[42]+"+") {
			t.Errorf("%.60s: got error %v or a wrong match, want it to match exactly %s", expression, err, names[42])
		}
	}
}

func TestExpensiveExpressionsAreRejectedCheaply(t *testing.T) {
	for name, expression := range map[string]string{
		"repetition":       "(?:" + strings.Repeat("x", 3000) + "){1000}",
		"short repetition": "(?:" + strings.Repeat("x", 50) + "){1000}",
		"Unicode classes":  strings.Repeat(`\pL`, 10_000),
		"folded ranges":    "(?i)" + strings.Repeat(`[b-\x{10000}]`, 2000),
		"wide ranges":      "(?i)" + strings.Repeat("[B-\U0001e942]", 10),
		"escaped ranges":   "(?i)" + strings.Repeat(`[B-\x{1e942}]`, 10),
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, _, err := CompileWhole(expression)
		runtime.ReadMemStats(&after)
		if allocated := after.TotalAlloc - before.TotalAlloc; !errors.Is(err, ErrTooExpensive) || allocated > 1<<20 {
			t.Errorf("%s: got error %v after allocating %d bytes, want ErrTooExpensive within 1 MiB", name, err, allocated)
		}
	}
}
