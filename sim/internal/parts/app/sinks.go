package app

import (
	"io"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"odradek/chaos/apps/external"
	"odradek/sim/clock"
	"odradek/sim/disksim"
	"odradek/sim/host"
)

// A sinkReader implements external.SinkAccess for a sink that is a command or a file.
type sinkReader struct {
	external.Sink
	apps    *apps
	index   int             // in the log's sinks
	machine *commandMachine // nil for a file
}

func (a *apps) addSink(spec external.Sink) (err error) {
	log := a.tap.observer.Log()
	s := &sinkReader{Sink: spec, apps: a, index: len(log.Sinks)}
	log.Sinks = append(log.Sinks, spec.Entry())
	if spec.Endpoint != nil {
		return a.addEndpoint(spec, s.index)
	}
	if len(spec.Command) > 0 {
		s.machine, err = a.addCommandMachine(spec.Name, spec.Name, nil)
	}
	a.sinks = append(a.sinks, s)
	return err
}

func (a *apps) addEndpoint(spec external.Sink, index int) error {
	n, err := a.addBuiltIn(spec.Name)
	if err != nil {
		return err
	}
	provider := external.NewProvider(*spec.Endpoint, external.EndpointPhases(a.Plan))
	serve := func(w http.ResponseWriter, request *http.Request, body []byte) bool {
		from, nodes := netip.MustParseAddrPort(request.RemoteAddr).Addr(), a.Simulation.Nodes()
		client := nodes[slices.IndexFunc(nodes, func(n *host.Node) bool { return n.IP() == from })]
		status := provider.Serve(a.tap.observer, index, a.tap.now(), external.NewCall(client.Name(), request, body))
		return spec.Endpoint.Respond(w, request.Method, status)
	}
	if port := spec.Endpoint.Port; port != 0 && port != appPort {
		if err := a.serveHTTP(n, port, serve); err != nil {
			return err
		}
	}
	return a.serveHTTP(n, appPort, serve)
}

// readSinks reads the sinks that are not being read already, and then calls done.
func (a *apps) readSinks(done func()) {
	pending := 1
	finish := func() {
		if pending--; pending == 0 {
			done()
		}
	}
	for _, s := range a.sinks {
		if s.reading() {
			continue
		}
		pending++
		s.Read(a.Plan.App, s, func(rows []string, err error) {
			a.tap.observer.ReadSink(a.tap.now(), s.index, rows, err)
			finish()
		})
	}
	finish()
}

func (s *sinkReader) ReadFile(instance string) ([]byte, error) {
	return readFile(s.apps.Simulation.Node(instance).Disk(), appDir+"/"+s.File)
}

func (s *sinkReader) RunCommand(stdout io.Writer, done func(error)) {
	if err := s.apps.copyDirs(s); err != nil {
		s.apps.Fail(err)
		return
	}
	s.machine.stdout = stdout
	s.apps.runCommand(s.machine, s.Command, external.SinkReadMax, done)
}

func (s *sinkReader) reading() bool { return s.machine != nil && s.machine.Running() }

// copyDirs gives a sink's command that uses {dir} a new disk, with a copy of the {dir} of each instance
// and dependency. The command therefore cannot disturb them.
func (a *apps) copyDirs(s *sinkReader) error {
	if !strings.Contains(strings.Join(s.Command, " "), "{dir}") {
		return nil
	}
	disk := disksim.New(a.Simulation.Generator("disk copy"), s.machine.Disk().Params())
	if err := formatAppDisk(disk); err != nil {
		return err
	}
	machines := slices.Clone(a.Faults.Instances)
	for _, d := range a.dependencies {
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
func (a *apps) readSinksFinally() error {
	reading := func(clock.Time) bool { return slices.ContainsFunc(a.sinks, (*sinkReader).reading) }
	if err := a.runWhile(reading); err != nil || !a.launched {
		return err
	}
	a.readSinks(func() {})
	return a.runWhile(reading)
}
