package migrate

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/pause"
	"odradek/chaos"
	"odradek/internal/mirror"
)

const (
	// wait is the value of the --wait flag for the `odradek mirror` commands.
	wait = 4 * time.Second
	// syncEvery is the interval at which the mirror synchronizes. It is shorter than the default,
	// so that the mirror synchronizes several times even in a short move.
	syncEvery = time.Second
)

// errKilled is the outcome of a command that was killed.
var errKilled = errors.New("killed")

// process simulates the process of an `odradek mirror` command by owning its connections. The
// command runs in a goroutine, which cannot be killed. Instead, kill closes its connections and
// blocks new ones, so that it can no longer affect either cluster.
type process struct {
	dial   Dial
	killed chan struct{}

	mu    sync.Mutex
	conns []net.Conn
	dead  bool
	// onWrites is called once the command has sent writesLeft more requests that modify a cluster.
	onWrites   func()
	writesLeft int
}

func newProcess(dial Dial) *process { return &process{dial: dial, killed: make(chan struct{})} }

func (p *process) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	select {
	case <-p.killed:
		<-ctx.Done() // failing immediately would only make the killed command spin
		return nil, net.ErrClosed
	default:
	}
	conn, err := p.dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.dead {
		conn.Close()
		return nil, net.ErrClosed
	}
	p.conns = append(p.conns, conn)
	return countedConn{conn, p}, nil
}

func (p *process) kill() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.dead {
		return
	}
	p.dead = true
	close(p.killed)
	for _, conn := range p.conns {
		conn.Close()
	}
}

// after arranges for fn to be called once the command has sent n more requests that modify a
// cluster.
func (p *process) after(n int, fn func()) {
	if n == 0 {
		fn()
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.writesLeft, p.onWrites = n, fn
}

// countedConn counts the requests that change a cluster.
type countedConn struct {
	net.Conn
	process *process
}

var writeKeys = []kmsg.Key{kmsg.Produce, kmsg.IncrementalAlterConfigs, kmsg.CreateACLs, kmsg.DeleteACLs}

func (c countedConn) Write(request []byte) (int, error) {
	n, err := c.Conn.Write(request)
	if !slices.Contains(writeKeys, keyOf(request)) {
		return n, err
	}
	c.process.mu.Lock()
	c.process.writesLeft--
	due, fn := c.process.writesLeft == 0, c.process.onWrites
	c.process.mu.Unlock()
	if due {
		fn()
	}
	return n, err
}

// selection selects the migration's topics and groups. The topics are one pattern, because a plain
// name would have to exist.
func selection() mirror.Selection {
	s, err := mirror.NewSelection(chaos.MigratedPrefix+".*|"+chaos.SchemasTopic, "", chaos.MigratedPrefix+".*")
	if err != nil {
		panic(err) // the patterns are constant
	}
	return s
}

// linkOptions returns the options of a command for the current move.
func (o *operator) linkOptions(p *process, name string) mirror.Options {
	return mirror.Options{
		Source: o.source.options(p.Dial), Target: o.target.options(p.Dial), Selection: selection(), Every: syncEvery, ReplicationFactor: len(o.target.seeds),
		Tell: func(text string) {
			select {
			case <-p.killed:
			default:
				o.logf("%s: %s", name, text)
			}
		},
	}
}

// startMirror runs `odradek mirror` until the returned function kills it.
func (o *operator) startMirror(ctx context.Context) (kill func()) {
	p := newProcess(o.dial)
	options := o.linkOptions(p, "mirror to "+o.target.name)
	ctx, cancel := context.WithCancel(ctx)
	o.commands.Add(1)
	o.running.Add(1)
	go func() {
		for ctx.Err() == nil {
			if link, err := mirror.Open(ctx, options); err == nil {
				defer link.Close()
				_ = link.Run(ctx) // fails when a switch to Kafka takes over the copying
				return
			}
			pause.For(ctx, retryPause)
		}
	}()
	return func() {
		p.kill()
		cancel()
		o.running.Add(-1)
	}
}

// runSwitch runs `odradek mirror switch --execute`. lastStep reports whether it reached the step
// that includes the commit.
func (o *operator) runSwitch(ctx context.Context, options mirror.SwitchOptions, interruption *chaos.Interruption) (lastStep bool, err error) {
	p := newProcess(o.dial)
	linkOptions := o.linkOptions(p, "switch")
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	o.commands.Add(1)
	o.running.Add(1)
	defer o.running.Add(-1)
	defer p.kill()
	var reached atomic.Bool
	announce := func(s *mirror.Switch, number int) {
		if ctx.Err() != nil {
			return
		}
		o.logf("switch: step %d of %d", number, len(s.Steps))
		last := number == len(s.Steps)
		if last {
			// Stop changing the source. If a change happened during the switch's verification, it
			// would be unclear whether the target must have it.
			o.freeze(true)
			reached.Store(true)
		}
		switch {
		case interruption == nil || time.Now().After(o.faultsEnd):
		case interruption.Step != number && !(last && interruption.Step == 0):
		case interruption.Signal:
			p.after(interruption.Writes, cancel)
		default:
			p.after(interruption.Writes, func() { p.kill(); cancel() })
		}
	}
	done := make(chan error, 1)
	go func() {
		link, err := mirror.Open(ctx, linkOptions)
		if err != nil {
			done <- fmt.Errorf("%w: %w", errNotPlanned, err)
			return
		}
		defer link.Close()
		s, err := link.PlanSwitch(ctx, options)
		if err != nil {
			done <- fmt.Errorf("%w: %w", errNotPlanned, err)
			return
		}
		_, err = s.Execute(ctx, func(number int, _ string) { announce(s, number) })
		done <- err
	}()
	select {
	case err = <-done:
	case <-p.killed:
		err = errKilled
	}
	return reached.Load(), err
}

// errNotPlanned wraps the error of a switch that failed while it was still planning. Such a switch
// has neither resumed nor undone an earlier, interrupted one.
var errNotPlanned = errors.New("no plan")
