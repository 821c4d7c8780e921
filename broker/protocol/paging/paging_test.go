package paging

import (
	"errors"
	"slices"
	"strings"
	"testing"
)

func TestInPartsSplitsOnlyWhatIsTooLarge(t *testing.T) {
	var done []int
	request := func(sizes []int) error {
		total := 0
		for _, size := range sizes {
			total += size
		}
		if total > 2*partItemsMax || len(sizes) > partItemsMax {
			return errors.New("invalid large response size")
		}
		done = append(done, sizes...)
		return nil
	}
	items := slices.Repeat([]int{1}, 5*partItemsMax/2)
	items[7], items[8] = 2*partItemsMax, 2*partItemsMax-1
	if err := InParts(items, request); err != nil || !slices.Equal(done, items) {
		t.Errorf("got %d items and the error %v, want all %d in order", len(done), err, len(items))
	}
	if err := InParts([]int{1, 9999}, request); !IsTooLarge(err) || !strings.HasPrefix(err.Error(), "9999") {
		t.Errorf("got the error %v, want one that names the item that is too large", err)
	}
}
