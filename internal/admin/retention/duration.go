package retention

import (
	"strings"

	"github.com/dustin/go-humanize/english"
)

// Duration writes a number of milliseconds that is not negative in words, such as "1 day 12 hours".
func Duration(ms int64) string {
	var parts []string
	for _, unit := range []struct {
		name string
		ms   int64
	}{{"day", 86_400_000}, {"hour", 3_600_000}, {"minute", 60_000}, {"second", 1000}, {"millisecond", 1}} {
		if n := ms / unit.ms; n > 0 || unit.ms == 1 && len(parts) == 0 {
			parts = append(parts, english.Plural(int(n), unit.name, ""))
		}
		ms %= unit.ms
	}
	return strings.Join(parts, " ")
}
