package fair

import (
	"context"
	"testing"
	"testing/synctest"
)

func TestOneUserCannotTakeAllSlots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := NewSemaphore(2, 1)
		ctx, cancel := context.WithCancel(t.Context())
		admitted := make(chan func(), 10)
		enter := func(user string) {
			if leave, ok := g.Acquire(ctx, user, 1); ok {
				admitted <- leave
			}
		}
		for i, each := range []struct {
			user string
			want int
		}{{"eve", 1}, {"eve", 1}, {"eve", 1}, {"ann", 2}, {"bob", 2}} {
			go enter(each.user)
			if synctest.Wait(); len(admitted) != each.want {
				t.Fatalf("after request %d, by %s: %d are admitted, want %d", i, each.user, len(admitted), each.want)
			}
		}
		(<-admitted)() // Eve's slot goes to bob, not to her own backlog.
		synctest.Wait()
		cancel()
		if synctest.Wait(); g.users["bob"] == nil {
			t.Error("bob was not admitted before eve's backlog")
		}
		for len(admitted) > 0 {
			(<-admitted)()
		}
		if len(g.users) != 0 {
			t.Errorf("the semaphore still tracks %d users, want 0", len(g.users))
		}
	})
}
