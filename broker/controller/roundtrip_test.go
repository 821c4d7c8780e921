package controller

import (
	"bytes"
	"math"
	"reflect"
	"strings"
	"testing"

	"pgregory.net/rapid"

	_ "odradek/broker/base/steady"
)

func TestRPCsRoundTripAtTheBoundariesOfTheirFields(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		text := func(longest int) string {
			return strings.Repeat("x", rapid.SampledFrom([]int{0, 255, 256, math.MaxInt16, math.MaxInt16 + 1, longest}).Draw(t, "length"))
		}
		unframed := func(b []byte) []byte {
			frame, err := readFrame(bytes.NewReader(b))
			if err != nil {
				t.Fatal(err)
			}
			return frame
		}
		m := Mutation{User: text(1 << 16), ClientID: text(1 << 16), Sizes: []int{int(rapid.Int32().Draw(t, "size"))}}
		if got, err := parseMutation(m.append(nil)); err != nil || !reflect.DeepEqual(got, m) {
			t.Errorf("the decoded mutation differs from the original; error: %v", err)
		}
		req := requestFrame{correlation: rapid.Uint32().Draw(t, "correlation"), key: rapid.Int16().Draw(t, "key"), version: rapid.Int16().Draw(t, "version"), body: m.append(nil)}
		if got, err := parseRequest(unframed(req.append(nil))); err != nil || !reflect.DeepEqual(got, req) {
			t.Errorf("the decoded request differs from the original; error: %v", err)
		}
		resp := responseFrame{correlation: req.correlation, metadata: rapid.Uint64().Draw(t, "metadata"), leader: text(math.MaxUint16), body: req.body}
		if got, err := parseResponse(unframed(resp.append(nil))); err != nil || !reflect.DeepEqual(got, resp) {
			t.Errorf("the decoded response differs from the original; error: %v", err)
		}
	})
}

func TestLargeRefundDoesNotWrapAroundToACharge(t *testing.T) {
	m := Mutation{Sizes: []int{-2 * math.MaxInt32}}
	if got, err := parseMutation(m.append(nil)); err != nil || got.Sizes[0] != math.MinInt32 {
		t.Errorf("sizes = %v, %v; want the largest refund", got.Sizes, err)
	}
}
