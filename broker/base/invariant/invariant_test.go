package invariant

import (
	"errors"
	"fmt"
	"testing"
)

func TestViolationIsCountedHandledAndReturned(t *testing.T) {
	var handled *Violation
	SetHandler(func(v *Violation) { handled = v })
	defer SetHandler(nil)
	before := Counts()["log"]

	err := Violated("log/ordered", "offset %d follows %d", 3, 7)

	if want := "invariant log/ordered is violated: offset 3 follows 7"; err.Error() != want {
		t.Errorf("error = %q, want %q", err, want)
	}
	if handled != err {
		t.Errorf("the handler received %v, want %v", handled, err)
	}
	if got := Counts()["log"] - before; got != 1 {
		t.Errorf("the count of component log grew by %d, want 1", got)
	}
	if !IsViolation(fmt.Errorf("append: %w", err)) {
		t.Error("IsViolation of a wrapped violation = false, want true")
	}
	if IsViolation(errors.New("disk full")) {
		t.Error("IsViolation of another error = true, want false")
	}
}
