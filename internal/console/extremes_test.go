package console

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"odradek/internal/node/web"
)

// repeats is the length of generated arrays and objects.
const repeats = 2000

var (
	extremeNumbers = []string{"2147483647", "9223372036854775807", "-9223372036854775808"}
	// longSegment nearly fills the limit for a request's headers.
	longSegment = strings.Repeat("x", 15_000)
	// The second string is longer than a name once it is decoded.
	extremeStrings = []string{`"` + strings.Repeat("x", web.NameBytesMax) + `"`, `"` + strings.Repeat("\xff", web.NameBytesMax/3+1) + `"`}
)

// extremeBodies returns variants of a JSON value, in each of which one part is extreme.
func extremeBodies(sample string) (all []string) {
	var members map[string]json.RawMessage
	var elements []json.RawMessage
	switch {
	case json.Unmarshal([]byte(sample), &members) == nil:
		names := slices.Sorted(maps.Keys(members))
		for _, name := range names {
			others := ""
			for _, other := range names {
				if other != name {
					others += fmt.Sprintf(",%q:%s", other, members[other])
				}
			}
			for _, value := range extremeBodies(string(members[name])) {
				all = append(all, fmt.Sprintf("{%q:%s%s}", name, value, others))
			}
		}
		if len(names) == 1 { // possibly a map
			many, value := []byte("{"), members[names[0]]
			for i := range repeats {
				many = fmt.Appendf(many, `"%d":%s,`, i, value)
			}
			all = append(all, string(many)+sample[1:])
			for _, name := range extremeStrings {
				all = append(all, fmt.Sprintf("{%s:%s}", name, value))
			}
		}
	case json.Unmarshal([]byte(sample), &elements) == nil:
		first := string(elements[0])
		for _, value := range extremeBodies(first) {
			all = append(all, "["+value+"]")
		}
		for _, value := range []string{first, "null"} {
			all = append(all, "["+strings.Repeat(value+",", repeats)+first+"]")
		}
	case sample[0] == '"':
		return extremeStrings
	default:
		return extremeNumbers
	}
	return all
}

// extremeQueries returns a long, a repeated and extreme numeric values of each query parameter that
// the package in dir reads.
func extremeQueries(t *testing.T, dir string) (all []string) {
	read := regexp.MustCompile(`\bc\.(?:text|input|number|query|query\.Get)[(\[]"(\w+)"`)
	files, _ := filepath.Glob(dir + "/*.go") // The pattern is valid.
	for _, file := range files {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range read.FindAllStringSubmatch(string(source), -1) {
			for _, value := range append([]string{longSegment, strings.Repeat("a&"+match[1]+"=", 500)}, extremeNumbers...) {
				all = append(all, match[1]+"="+value)
			}
		}
	}
	if len(all) == 0 {
		t.Fatalf("found no query parameters in %s", dir)
	}
	slices.Sort(all)
	return slices.Compact(all)
}
