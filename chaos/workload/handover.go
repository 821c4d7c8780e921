package workload

import (
	"bufio"
	"context"
	"io"
	"strconv"
	"time"

	"odradek/internal/admin/operate"
)

// handOverMax limits the duration of a hand-over. Partitions that have no new leader by then keep
// their current one.
const handOverMax = 2 * time.Second

// HandOver reads node numbers, one per line, and moves each node's leaderships to other nodes,
// until ctx is done.
func HandOver(ctx context.Context, p *Process, nodes io.Reader) error {
	client, err := p.client()
	if err != nil {
		return err
	}
	defer client.Close()
	requested := make(chan int32)
	go func() {
		for lines := bufio.NewScanner(nodes); lines.Scan(); {
			number, err := strconv.ParseInt(lines.Text(), 10, 32)
			if err != nil {
				panic(err) // the simulator wrote the input
			}
			requested <- int32(number)
		}
	}()
	for {
		select {
		case node := <-requested:
			attempt, cancel := context.WithTimeout(ctx, handOverMax)
			// The error is ignored: a failed hand-over leaves the current leaders in place.
			_ = (&operate.Operation{Client: client}).HandOver(attempt, node)
			cancel()
		case <-ctx.Done():
			return nil
		}
	}
}
