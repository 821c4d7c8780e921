package vectors

import (
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"reflect"
	"slices"
	"sort"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Difference is a field in which a response differs from that of the reference broker.
type Difference struct {
	Script, Step string
	// Path locates the field, for example "CreateTopics.Topics[0].ErrorCode".
	Path      string
	Got, Want any
}

// String describes the difference in one line.
func (d Difference) String() string {
	return fmt.Sprintf("%s: %s: %s is %s, the reference has %s", d.Script, d.Step, d.Path, show(d.Got), show(d.Want))
}

func show(v any) string {
	text := fmt.Sprintf("%#v", v)
	if len(text) > 300 {
		text = text[:300] + "…"
	}
	return text
}

// compare holds the state of a comparison of two decoded JSON values. In its methods, pattern is
// the path of the current field without list indexes, as used in the exceptions table.
type compare struct {
	script, step string
	name         any // the Name field of the enclosing struct, or the name of its ApiKey
	differences  []Difference
}

func (c *compare) differ(path string, got, want any) {
	c.differences = append(c.differences, Difference{c.script, c.step, path, got, want})
}

func (c *compare) values(path, pattern string, got, want any) {
	name, _ := c.name.(string)
	switch exceptionFor(c.step, pattern, name) {
	case ignored:
		return
	case presence:
		if isNone(got) != isNone(want) {
			c.differ(path, got, want)
		}
		return
	case atLeast:
		if isNone(got) && !isNone(want) {
			c.differ(path, got, want)
		}
		return
	case fencedInstead:
		if fmt.Sprint(got) == fmt.Sprint(kerr.ProducerFenced.Code) && fmt.Sprint(want) == fmt.Sprint(kerr.InvalidTxnState.Code) {
			return
		}
	case anyOrder:
		got, want = inOrder(got), inOrder(want)
	case wholeBatches:
		got, want = trimBatches(got), trimBatches(want)
	case sameRecords:
		got, want = decompressed(got), decompressed(want)
	case sameProducers:
		got, want = maskBatches(got), maskBatches(want)
	case subset:
		got, want = common(got, want)
	}
	switch w := want.(type) {
	case map[string]any:
		g, ok := got.(map[string]any)
		if !ok {
			c.differ(path, got, want)
			return
		}
		c.structs(path, pattern, g, w)
	case []any:
		g, ok := got.([]any)
		if !ok || len(g) != len(w) {
			c.differ(path, got, want)
			return
		}
		sortByIdentity(g)
		sortByIdentity(w)
		for i := range w {
			c.values(fmt.Sprintf("%s[%d]", path, i), pattern+"[]", g[i], w[i])
		}
	default:
		if !reflect.DeepEqual(got, want) {
			c.differ(path, got, want)
		}
	}
}

func (c *compare) structs(path, pattern string, got, want map[string]any) {
	names := make([]string, 0, len(want))
	for name := range want {
		names = append(names, name)
	}
	sort.Strings(names)
	failed := want["ErrorCode"] != nil && want["ErrorCode"] != float64(0)
	for _, name := range names {
		if failed && exceptionFor(c.step, pattern+"."+name, "") == successes {
			continue
		}
		c.name = want["Name"]
		if key, ok := want["ApiKey"].(float64); ok {
			c.name = kmsg.NameForKey(int16(key))
		}
		c.values(path+"."+name, pattern+"."+name, got[name], want[name])
	}
}

func isNone(v any) bool { return v == nil || v == "" || v == float64(0) || v == float64(-1) }

func sortByIdentity(list []any) {
	sort.SliceStable(list, func(i, j int) bool { return identity(list[i]) < identity(list[j]) })
}

func numberKey(v float64) string { return fmt.Sprintf("%020.0f", v) }

// inOrder sorts a list of strings.
func inOrder(v any) any {
	list, _ := v.([]any)
	sorted := slices.Clone(list)
	slices.SortFunc(sorted, func(a, b any) int { return strings.Compare(fmt.Sprint(a), fmt.Sprint(b)) })
	return sorted
}

// common removes the elements that are not in got from the list want, so that only elements in both
// lists are compared.
func common(got, want any) (any, any) {
	g, _ := got.([]any)
	w, _ := want.([]any)
	has := make(map[string]bool, len(g))
	for _, element := range g {
		has[identity(element)] = true
	}
	kept := []any{}
	for _, element := range w {
		if has[identity(element)] {
			kept = append(kept, element)
		}
	}
	return got, kept
}

// trimBatches removes a trailing partial batch from base64-encoded record batches.
func trimBatches(v any) any {
	if whole, ok := batchesOf(v); ok {
		return base64.StdEncoding.EncodeToString(whole)
	}
	return v
}

// batchesOf decodes base64-encoded record batches and returns the complete ones. ok is false if v
// is not a base64 string.
func batchesOf(v any) (whole []byte, ok bool) {
	text, ok := v.(string)
	if !ok {
		return nil, false
	}
	records, err := base64.StdEncoding.DecodeString(text)
	if err != nil {
		return nil, false
	}
	const sizeEnd = 12 // the end of the base offset and length fields
	end := 0
	for len(records)-end >= sizeEnd {
		size := int(int32(binary.BigEndian.Uint32(records[end+8:]))) + sizeEnd
		if size < sizeEnd || size > len(records)-end {
			break
		}
		end += size
	}
	return records[:end], true
}
