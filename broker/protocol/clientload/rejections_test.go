package clientload

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestRejectionsAreBoundedForEachReason(t *testing.T) {
	var table Rejections
	now, old := time.Now(), Rejection{Reason: UnsupportedVersion, ClientID: "shipper"}
	table.Add(old, now)
	table.Add(old, now)
	for i := range 1000 {
		table.Add(Rejection{Reason: UnexpectedTLS, Host: strconv.Itoa(i)}, now)
	}
	old.Count, old.Age = 2, time.Second
	if all := table.Latest(now.Add(time.Second)); len(all) != 1+rejectionsMax || all[0] != old || all[1].Host != "999" {
		t.Errorf("got %+v, want %+v and the latest %d hosts", all, old, rejectionsMax)
	}
	if got := table.Total(UnexpectedTLS); got != 1000 {
		t.Errorf("got a total of %d, want 1000", got)
	}
}

func FuzzAttachedRejections(f *testing.F) {
	f.Add([]byte(`[{"Reason":"unknown_api","Host":"::1","Count":2,"Age":5}]`))
	f.Fuzz(func(t *testing.T, content []byte) {
		var resp kmsg.DescribeClientQuotasResponse
		resp.UnknownTags.Set(rejectionsTag, content)
		decoded, err := AttachedRejections(&resp)
		if err != nil {
			return
		}
		AttachRejections(&resp, decoded)
		if again, err := AttachedRejections(&resp); err != nil || !slices.Equal(again, decoded) {
			t.Errorf("a round trip of %+v returned %+v and error %v", decoded, again, err)
		}
	})
}
