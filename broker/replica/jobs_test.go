package replica

import (
	"testing"
)

func TestPanicOfAJobKeepsItsCause(t *testing.T) {
	var worker func()
	queue := jobs{limit: 1, spawn: func(f func()) bool { worker = f; return true }}
	queue.add(func() { panic("the last directory has failed") })
	defer func() {
		if got := recover(); got != "the last directory has failed" {
			t.Errorf("the worker panicked with %v, want the job's cause", got)
		}
	}()
	worker()
}
