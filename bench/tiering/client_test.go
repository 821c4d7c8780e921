package main

import (
	"testing"

	"odradek/broker/brokertest"
	"odradek/internal/base/testutil"
)

func TestReadCountsWhatFillWrote(t *testing.T) {
	const records = 3000 // several fetches
	address := brokertest.Start(t, brokertest.Topic("t", 2)).Bootstrap()[0]
	testutil.Must(t, fill(t.Context(), address, "t", 2, records*valueBytes))
	got, err := read(address, "t", records)
	testutil.Must(t, err)
	if got < records*valueBytes || got > records*(valueBytes+100) {
		t.Errorf("read %d bytes, want the %d bytes of the values and their headers", got, records*valueBytes)
	}
}
