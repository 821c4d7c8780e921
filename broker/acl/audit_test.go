package acl

import (
	"bytes"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestOnlyAnonymousDenialsAreRateLimited(t *testing.T) {
	for name, want := range map[string]int{"ANONYMOUS": 10, "ann": 100} {
		synctest.Test(t, func(t *testing.T) {
			var log bytes.Buffer
			a := NewAuthorizer(Options{}, slog.New(slog.NewTextHandler(&log, nil)))
			for range 100 {
				a.Allows(Action{Principal: Principal{"User", name}, Operation: kmsg.ACLOperationRead, Resource: kmsg.ACLResourceTypeTopic}, Request{})
			}
			if got := strings.Count(log.String(), "msg=denied"); got != want {
				t.Errorf("%s: got %d audit lines, want %d", name, got, want)
			}
		})
	}
}

func TestDenialsOfOneRequestAreLimited(t *testing.T) {
	var log bytes.Buffer
	a := NewAuthorizer(Options{}, slog.New(slog.NewTextHandler(&log, nil)))
	for _, denials := range []int{10_000, 1} {
		request := Request{Denials: new(atomic.Int32)}
		for range denials {
			a.Allows(Action{Principal: Principal{"User", "ann"}, Operation: kmsg.ACLOperationRead, Resource: kmsg.ACLResourceTypeTopic}, request)
		}
	}
	if lines, notes := strings.Count(log.String(), "msg=denied"), strings.Count(log.String(), "further denials"); lines != denialsLoggedMax+1 || notes != 1 {
		t.Errorf("got %d audit lines and %d notes, want %d and 1", lines, notes, denialsLoggedMax+1)
	}
}
