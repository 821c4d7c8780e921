package groups

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
)

func describeOffsets(all map[string]kadm.Offsets) string {
	var rows []string
	for _, group := range slices.Sorted(maps.Keys(all)) {
		for _, o := range all[group].Sorted() {
			rows = append(rows, fmt.Sprintf("%s/%s/%d=%d", group, o.Topic, o.Partition, o.At))
		}
	}
	return strings.Join(rows, " ")
}

func TestParseOffsets(t *testing.T) {
	const both = "g/t/0=5 g/t/1=7"
	for text, want := range map[string]string{
		"g,t,0,5\ng,t,1,7\n":                             both,
		"g;t;0;5\r\ng;t;1;7":                             both,
		"g\tt\t0\t5\t\rg\tt\t1\t7\t\r":                   both,
		"\ufeffg,t,0,5,,\n,,,,,\n \n\ufeffg,t,1,7,,\n":   both,
		"\"g\", \"t\",\t0 , 5\ng , t,1,7\ng,t,1,7\n":     both,
		"sep=;\nGroup;Topic;Partition;Offset\ng;t;0;5\n": "g/t/0=5",
		"TOPIC\tPARTITION\tNEW-OFFSET\nt\t0\t5\n":        "/t/0=5",
		"t;0;5;\n":          "/t/0=5",
		"a;b;c;d;e,t,0,5\n": "a;b;c;d;e/t/0=5",
		"a,b;t;0;5\n":       "a,b/t/0=5",
		"\xff\xfet\x00\t\x000\x00\t\x005\x00\r\x00\n\x00": "/t/0=5",
	} {
		offsets, err := ParseOffsets([]byte(text))
		if got := describeOffsets(offsets); err != nil || got != want {
			t.Errorf("%q: got %q and error %v, want %q", text, got, err, want)
		}
	}
}

func TestParseOffsetsNamesCauseAndLine(t *testing.T) {
	for text, want := range map[string]string{
		"\n,,\n":                          "no offsets",
		"t|0|5\n":                         "line 1: expected GROUP,TOPIC,PARTITION,OFFSET or",
		"t,0,5\rt,1\r":                    "line 2: expected GROUP",
		"t,0,5\nt,1,1,234\n":              "line 2: expected 3 fields",
		"g,7,0,5\ng,7,1,\n":               "line 2: expected 4 fields",
		"t;0;5\n\nt;1;1,2E+11\n":          `line 3: the offset must be a 64-bit integer without digit grouping, decimals or exponent, got "1,2E+11"`,
		"t,-1,5\n":                        "line 1: the partition must be",
		"g\tt\t\t5\n":                     "line 1: the partition must be",
		"topic,offset,partition\nt,5,0\n": "line 1: the partition must be",
		",0,5\n":                          "line 1: the topic is missing",
		"t,0,5\nt,0,6\n":                  "line 2: t-0 has offset 6 here, and 5 in an earlier line",
		"t,0,5\n\"t,1,6\nt,2,7\n":         `line 2: extraneous or missing "`,
		"g,t,0,5\ngr\xfcn,t,0,5\n":        "line 2: some characters are in a legacy code page",
		"PK\x03\x04\x14\x00":              "not text",
	} {
		if _, err := ParseOffsets([]byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got error %v, want %q", text, err, want)
		}
	}
}

func FuzzParseOffsets(f *testing.F) {
	f.Add([]byte("group;topic;partition;offset\r\n\"g\";t;0;5;\r\n"))
	f.Fuzz(func(t *testing.T, content []byte) {
		offsets, err := ParseOffsets(content)
		if rows := describeOffsets(offsets); (err == nil) != (rows != "") {
			t.Errorf("got offsets %q and error %v, want exactly one of them", rows, err)
		}
	})
}
