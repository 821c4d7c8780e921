package external

import (
	"net/http/httptest"
	"testing"

	"odradek/chaos"
	"odradek/chaos/apps/findings"
)

func TestCallHasTheFieldsOfItsURL(t *testing.T) {
	const target = "/orders/7/charge?order=a%2F1&b="
	call := NewCall("app-1", httptest.NewRequest("POST", target, nil), nil)
	for field, want := range map[chaos.Field]string{"url": target, "query.order": "a/1", "query.absent": "", "key": "charge"} {
		if got := findings.FieldText(field, call.Record); got != want {
			t.Errorf("%s: got %q, want %q", field, got, want)
		}
	}
}

func TestStatusAppliesToSuccessfulWrites(t *testing.T) {
	for _, c := range []struct {
		method                    string
		configured, outcome, want int
		body                      string
	}{{"POST", 0, 200, 200, "{}"}, {"POST", 201, 200, 201, "{}"}, {"PUT", 204, 200, 204, ""}, {"GET", 204, 200, 200, "{}"}, {"POST", 201, 503, 503, ""}} {
		w := httptest.NewRecorder()
		(&Endpoint{Response: "{}", Status: c.configured}).Respond(w, c.method, c.outcome)
		if w.Code != c.want || w.Body.String() != c.body {
			t.Errorf("%+v: got the status %d and the body %q", c, w.Code, w.Body)
		}
	}
}
