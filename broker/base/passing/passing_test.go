package passing

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

func TestRetryRepeatsOnlyTransientErrors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, test := range []struct {
			err   error
			tries int
		}{{nil, 3}, {errors.New("permanent"), 3}, {kerr.NotController, 12}} {
			tries := 0
			err := Retry(t.Context(), time.Second, func() error {
				if tries++; tries < 3 {
					return fmt.Errorf("group g: %w", kerr.CoordinatorNotAvailable)
				}
				return test.err
			})
			if !errors.Is(err, test.err) || tries != test.tries {
				t.Errorf("got %v after %d tries, want %v after %d", err, tries, test.err, test.tries)
			}
		}
	})
}
