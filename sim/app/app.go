// Package app adds assertions to a Go program that runs in a simulation. Several instances of the
// program use a cluster that is subject to a seed's faults, and are themselves killed and
// restarted. The program's assertions determine the verdict.
//
//	func main() { app.Main(run) }
//
//	func run(ctx context.Context, a *app.App) error {
//		if err := a.CreateTopic(ctx, "orders", 3); err != nil {
//			return err
//		}
//		client, err := kgo.NewClient(a.Options()...)
//		…
//		a.Always("no order is paid twice", !paid[id], id)
//		a.Sometimes("an order is retried", retries > 0)
//		a.Eventually(ctx, "every order is paid", func(ctx context.Context) (bool, string) { … })
//	}
//
// These commands build the program for WebAssembly, run it, and report the seeds in which an
// assertion failed:
//
//	odradek sim --app ./myapp --seed 7
//	odradek sim --app ./myapp --seeds 1..200
//
// The same seed gives exactly the same run. `--instances` sets the number of instances and
// `--app-arg` their arguments; `--shrink`, `--plan`, `--scenario` and `--report` work as for any
// run.
//
// # Instances
//
// An instance starts when the cluster is up, and restarts whenever it has been killed. Its memory
// is lost with the process. Its files survive, except that a power loss may destroy unsynced
// writes. Its context is done at the end of the run. It should return then, and may return earlier.
// An error, a panic or a non-zero exit code is a violation: every error that Kafka returns here is
// temporary, and the program must handle it. Time, timers, goroutines, maps and math/rand work as
// in any Go program, but are determined by the seed.
//
// The run continues after the faults until every Eventually assertion is true, or until the
// session, rebalance and transaction timeouts of the program's clients have had time to expire.
//
// If there are enough nodes, topics have three replicas and min.insync.replicas=2. Records are
// synced before they are acknowledged. The cluster loses nothing that it acknowledged with
// acks=all, so any loss is a bug in the program. A plan file has its own settings instead.
//
// # Assertions
//
//	Always      must be true every time.
//	Sometimes   must be true in at least one run, or the campaign fails.
//	Eventually  must become true after the faults. It is polled until the end of the run.
//
// Instances are separate processes. To check a property of all of them, one instance reads from
// Kafka what the others wrote, as the first instance of each example does.
//
// Each example has a bug that simulations find, and runs without it with `--app-arg fixed`.
// examples/orders commits offsets before it has processed the orders; examples/transform reads,
// transforms and writes without a transaction.
//
// Outside a simulation, the same program accepts `-bootstrap-server host:port`, and prints the
// assertions that fail.
package app

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// App gives an instance information about the run, and access to the cluster.
type App struct {
	Instance  int      // number of this instance, from 1; unchanged across restarts
	Instances int      // total number of instances
	Args      []string // values of --app-arg
	Seeds     []string // bootstrap servers, as host:port

	healed time.Time // when the last fault ends
	dial   func(ctx context.Context, network, address string) (net.Conn, error)
	report func(Line)
}

// Options returns the options that a kgo.Client needs in a simulation: bootstrap servers, a dialer,
// and timeouts that suit a cluster that recovers within seconds.
func (a *App) Options(more ...kgo.Opt) []kgo.Opt {
	return append([]kgo.Opt{
		kgo.SeedBrokers(a.Seeds...),
		kgo.Dialer(a.Dial),
		kgo.ClientID(fmt.Sprintf("app-%d", a.Instance)),
		kgo.RequestTimeoutOverhead(3 * time.Second),
		kgo.ProduceRequestTimeout(3 * time.Second),
		kgo.MetadataMinAge(100 * time.Millisecond),
		kgo.DisableClientMetrics(),
	}, more...)
}

// Dial opens a connection within the simulation, for libraries that take a dial function.
func (a *App) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	return a.dial(ctx, network, address)
}

// CreateTopic creates a topic with as many replicas as the cluster allows, up to three. It retries
// until ctx is done. It is not an error if the topic already exists.
func (a *App) CreateTopic(ctx context.Context, name string, partitions int) error {
	client, err := kgo.NewClient(a.Options()...)
	if err != nil {
		return err
	}
	defer client.Close()
	for {
		_, err := kadm.NewClient(client).CreateTopic(ctx, int32(partitions), -1, nil, name)
		if err == nil || errors.Is(err, kerr.TopicAlreadyExists) {
			return nil
		}
		select {
		case <-time.After(100 * time.Millisecond):
		case <-ctx.Done():
			return fmt.Errorf("create topic %s: %w", name, err)
		}
	}
}

// Always asserts that ok is true every time. The details explain a failure.
func (a *App) Always(name string, ok bool, details ...any) {
	line := Line{Kind: Always, Name: name, OK: ok}
	if !ok {
		line.Detail = fmt.Sprint(details...)
	}
	a.report(line)
}

// Sometimes asserts that ok is true in at least one run of a campaign.
func (a *App) Sometimes(name string, ok bool) { a.report(Line{Kind: Sometimes, Name: name, OK: ok}) }

// FaultsOver reports whether the last fault has ended. From then on, the cluster and the instances
// are healthy.
func (a *App) FaultsOver() bool { return !time.Now().Before(a.healed) }

// The polling interval of Eventually grows with the time since the faults, because a failing run
// can last for minutes.
const (
	eventuallyPauseMin = 200 * time.Millisecond
	eventuallyPauseMax = 4 * time.Second
)

// Eventually waits until the faults are over, and then polls check until it returns true or ctx is
// done. It reports whether check returned true. The text that check returns explains a failure. An
// instance that was killed while waiting must call Eventually again.
func (a *App) Eventually(ctx context.Context, name string, check func(context.Context) (ok bool, detail string)) bool {
	a.report(Line{Kind: Eventually, Name: name})
	for wait := time.Until(a.healed); ; wait = min(max(time.Since(a.healed)/4, eventuallyPauseMin), eventuallyPauseMax) {
		select {
		case <-time.After(wait):
		case <-ctx.Done():
			return false
		}
		ok, detail := check(ctx)
		if !ok && ctx.Err() != nil {
			return false // keep the previous detail, which says more than "context canceled"
		}
		a.report(Line{Kind: Eventually, Name: name, OK: ok, Detail: detail})
		if ok {
			return true
		}
	}
}
