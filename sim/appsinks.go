package sim

import (
	"io"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"odradek/internal/harness/apps/external"
	"odradek/sim/clock"
	"odradek/sim/disksim"
	"odradek/sim/host"
)

// A sinkReader implements external.SinkAccess for a sink that is a command or a file.
type sinkReader struct {
	external.Sink
	run     *run
	index   int             // in the log's sinks
	machine *commandMachine // nil for a file
}

func (r *run) addSink(spec external.Sink) (err error) {
	log := r.traffic.observer.Log()
	s := &sinkReader{Sink: spec, run: r, index: len(log.Sinks)}
	log.Sinks = append(log.Sinks, spec.Entry())
	if spec.Endpoint != nil {
		return r.addEndpoint(spec, s.index)
	}
	if len(spec.Command) > 0 {
		s.machine, err = r.addCommandMachine(spec.Name, spec.Name, nil)
	}
	r.apps.sinks = append(r.apps.sinks, s)
	return err
}

func (r *run) addEndpoint(spec external.Sink, index int) error {
	n, err := r.addBuiltIn(spec.Name)
	if err != nil {
		return err
	}
	provider := external.NewProvider(*spec.Endpoint, external.EndpointPhases(&r.plan))
	serve := func(w http.ResponseWriter, request *http.Request, body []byte) bool {
		from, nodes := netip.MustParseAddrPort(request.RemoteAddr).Addr(), r.simulation.Nodes()
		client := nodes[slices.IndexFunc(nodes, func(n *host.Node) bool { return n.IP() == from })]
		status := provider.Serve(r.traffic.observer, index, r.traffic.now(), external.NewCall(client.Name(), request, body))
		return spec.Endpoint.Respond(w, request.Method, status)
	}
	if port := spec.Endpoint.Port; port != 0 && port != appPort {
		if err := r.serveHTTP(n, port, serve); err != nil {
			return err
		}
	}
	return r.serveHTTP(n, appPort, serve)
}

// readSinks reads the sinks that are not being read already, and then calls done.
func (r *run) readSinks(done func()) {
	pending := 1
	finish := func() {
		if pending--; pending == 0 {
			done()
		}
	}
	for _, s := range r.apps.sinks {
		if s.reading() {
			continue
		}
		pending++
		s.Read(r.plan.App, s, func(rows []string, err error) {
			r.traffic.observer.ReadSink(r.traffic.now(), s.index, rows, err)
			finish()
		})
	}
	finish()
}

func (s *sinkReader) ReadFile(instance string) ([]byte, error) {
	return readFile(s.run.simulation.Node(instance).Disk(), appDir+"/"+s.File)
}

func (s *sinkReader) RunCommand(stdout io.Writer, done func(error)) {
	if err := s.run.copyDirs(s); err != nil {
		s.run.fail(err)
		return
	}
	s.machine.stdout = stdout
	s.run.runCommand(s.machine, s.Command, external.SinkReadMax, done)
}

func (s *sinkReader) reading() bool { return s.machine != nil && s.machine.Running() }

// copyDirs gives a sink's command that uses {dir} a new disk, with a copy of the {dir} of each instance
// and dependency. The command therefore cannot disturb them.
func (r *run) copyDirs(s *sinkReader) error {
	if !strings.Contains(strings.Join(s.Command, " "), "{dir}") {
		return nil
	}
	disk := disksim.New(r.simulation.Generator("disk copy"), s.machine.Disk().Params())
	if err := formatAppDisk(disk); err != nil {
		return err
	}
	machines := slices.Clone(r.target.Instances)
	for _, d := range r.apps.dependencies {
		machines = append(machines, d.server.Node)
	}
	for _, n := range machines {
		dir := appDir + "/" + n.Name()
		if err := disk.Mkdir(dir); err != nil {
			return err
		}
		for _, file := range n.Disk().Files() {
			if name, ok := strings.CutPrefix(file.Path, appDir+"/"); ok {
				if err := writeFile(disk, dir+"/"+name, string(file.Content())); err != nil {
					return err
				}
			}
		}
	}
	s.machine.SwapDisk(disk)
	return nil
}

// readSinksFinally runs the reads that decide the verdict. The instances must have stopped.
func (r *run) readSinksFinally() error {
	reading := func(clock.Time) bool { return slices.ContainsFunc(r.apps.sinks, (*sinkReader).reading) }
	if err := r.runWhile(reading); err != nil || !r.apps.launched {
		return err
	}
	r.readSinks(func() {})
	return r.runWhile(reading)
}
