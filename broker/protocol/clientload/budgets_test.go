package clientload

import (
	"reflect"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func FuzzBudgets(f *testing.F) {
	f.Add([]byte(`[{"Name":"memory","Used":9,"Limit":10,"Causes":[{"Kind":"groups","Consumers":[{"Items":1}]}]}]`))
	f.Fuzz(func(t *testing.T, content []byte) {
		var resp kmsg.DescribeClientQuotasResponse
		resp.UnknownTags.Set(budgetsTag, content)
		decoded, err := Budgets(&resp)
		if err != nil {
			return
		}
		AttachBudgets(&resp, decoded)
		if again, err := Budgets(&resp); err != nil || !reflect.DeepEqual(again, decoded) {
			t.Errorf("a round trip of %+v returned %+v and error %v", decoded, again, err)
		}
	})
}
