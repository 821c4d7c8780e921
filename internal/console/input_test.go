package console

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"odradek/internal/admin/browse"
)

func TestUnparsableValuesAreErrorsAtTheirFields(t *testing.T) {
	b := withOrders(t)
	const (
		search  = `records {"topic":"orders","from":`
		reset   = `preview {"kind":"set offsets","group":"g","topic":"orders",`
		move    = `preview {"kind":"move partition","topic":"orders",`
		create  = `preview {"kind":"create topic","name":"new",`
		produce = `preview {"kind":"produce","topic":"orders","key":{"kind":"null"},"value":{"kind":"null"},`
		remove  = `preview {"kind":"delete records","name":"orders",`
	)
	for _, test := range []struct{ request, field, text string }{
		{search + `"oldest","partitions":"2-4"}`, "partition", "commas"},
		{search + `"oldest","partitions":"3;4"}`, "partition", "commas"},
		{search + `"oldest","partitions":","}`, "partition", "commas"},
		{search + `"live","partitions":"9, 0"}`, "partition", "no partition 9"},
		{search + `"offset","offset":""}`, "offset", "Enter a number"},
		{search + `"time","time":"soon"}`, "time", "must be a time"},
		{search + `"oldest","filter":{"field":"a["}}`, "find", "must be a path"},
		{reset + `"to":"offset","offset":"-1"}`, "offset", "at least 0"},
		{reset + `"to":"shift","offset":"1e3"}`, "offset", "whole number"},
		{reset + `"to":"latest","partitions":"x"}`, "partitions", "commas"},
		{reset + `"to":"time","time":"1969-12-31"}`, "time", "1970 or later"},
		{move + `"partition":1.5,"replicas":"1"}`, "partition", "whole number"},
		{move + `"partition":"","replicas":"1"}`, "partition", "Enter a number"},
		{move + `"partition":"0","replicas":","}`, "replicas", "commas"},
		{create + `"partitions":"0"}`, "partitions", "at least 1"},
		{create + `"replicas":"three"}`, "replicas", "whole number"},
		{create + `"settings":"retention.ms 5"}`, "settings", "KEY=VALUE"},
		{produce + `"partition":"a"}`, "partition", "whole number"},
		{produce + `"headers":["a=b"]}`, "headers", "NAME: VALUE"},
		{remove + `"time":"0026-01-01T00:00:00.000Z"}`, "time", "got 26"},
		{remove + `"time":""}`, "time", "Enter a date"},
		{`preview {"kind":"set quota","for":[{"type":"user"}],"limits":{"producer_byte_rate":"1 MB"}}`, "producer_byte_rate", "without a unit"},
		{`preview {"kind":"set password","user":"bob ","password":"x"}`, "user", "space"},
		{`preview {"kind":"register schema","subject":"s","references":"money"}`, "references", "NAME=SUBJECT:VERSION"},
		{"clients?node=one", "node", "commas"},
		{"history?since=soon", "since", "must be a time"},
		{"record?topic=orders&partition=0&offset=x", "offset", "whole number"},
	} {
		method := "GET"
		path, body, isPost := strings.Cut(test.request, " ")
		if isPost {
			method = "POST"
		}
		var got problem
		status, response := b.do(method, "api/"+path, body)
		if json.Unmarshal([]byte(response), &got) != nil || status != 400 || got.Field != test.field || !strings.Contains(got.Text, test.text) {
			t.Errorf("%s = %d %.200s, want 400 with %q at the field %s", test.request, status, response, test.text, test.field)
		}
	}
}

func TestSearchIgnoresPastedSpace(t *testing.T) {
	if rows := withOrders(t).records(search{Topic: "orders", From: "oldest", Limit: 9, Filter: browse.Filter{Text: "v "}}).Rows; len(rows) != 3 {
		t.Errorf("found %d records, want 3", len(rows))
	}
}

func FuzzInput(f *testing.F) {
	for _, seed := range []string{`"0, 3"`, `[1,2]`, `null`, `1.5`, `"-1d"`, `","`} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		var in input
		if json.Unmarshal(data, &in) != nil {
			return
		}
		if ids, err := in.ids("f"); err == nil && len(ids) == 0 && !in.isEmpty() {
			t.Errorf("%q selects all partitions", in)
		}
		if index, err := in.partition("f", kadm.TopicDetail{}); err == nil {
			t.Errorf("%q selects partition %d of a topic that has none", in, index)
		}
		if ms, err := in.timeMs("f"); err == nil && ms < 0 {
			t.Errorf("%q gives the timestamp %d, which has a special meaning", in, ms)
		}
	})
}
