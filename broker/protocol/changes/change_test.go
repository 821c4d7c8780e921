package changes

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// golden is a change as the metadata stores it, with every field set.
const golden = `{"id":7,"timeMs":8,"principal":"User:ann","address":"::1","clientId":"c","action":"reset-offsets","kind":"group","name":"g","topicId":"T",` +
	`"items":[{"key":"a-b-1","old":"2","new":"","topicId":"U","metadata":"m","redacted":true}],"omitted":3}`

func TestStoredFormat(t *testing.T) {
	want := Change{7, 8, Actor{"User:ann", "::1", "c"}, ResetOffsets, Group, "g", "T", []Item{{"a-b-1", new("2"), new(""), "U", "m", true}}, 3}
	if got, err := Decode(golden); err != nil || !reflect.DeepEqual(got, want) || string(Encode(want)) != golden {
		t.Errorf("decoded %+v with error %v and encoded %s, want %+v and %s", got, err, Encode(want), want, golden)
	}
}

func TestBoundedChangeFitsIntoTheMetadata(t *testing.T) {
	long := strings.Repeat("\x00", 40_000)
	c := Change{Name: long, Actor: Actor{Principal: long, ClientID: long}, Items: slices.Repeat([]Item{{Key: "k", Old: &long}}, 200)}.Bounded()
	if size := len(Encode(c)); size >= 1<<20 || c.Omitted+len(c.Items) != 200 || !c.Items[0].Redacted {
		t.Errorf("got %d bytes, %d items and %d omitted; want less than 1 MiB, and 200 that are redacted or omitted", size, len(c.Items), c.Omitted)
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(golden)
	f.Add(`{"items":[{"key":"a\nb","old":"\u001b[2J"}]}`)
	f.Fuzz(func(t *testing.T, text string) {
		c, _ := Decode(text)
		if line := c.Bounded().Summary(5); strings.ContainsAny(line, "\n\r\x1b") {
			t.Errorf("the summary %q has a control character", line)
		}
		for _, item := range c.Items {
			item.Partition()
		}
		req := kmsg.NewPtrCreateACLsRequest()
		req.UnknownTags.Set(originTag, []byte(text))
		OriginOf(req)
		Origin{Action: Create}.Attach(req)
		if got := OriginOf(req); got == nil || *got != (Origin{Action: Create}) {
			t.Errorf("the origin is %+v, want the broker's in place of the client's", got)
		}
	})
}
