package findings

import (
	"maps"
	"slices"

	"odradek/chaos/apps/traffic"
)

// A serviceSet holds the names of services.
type serviceSet map[string]bool

// addService adds the service of a client to a set, if the client is an instance.
func (x *index) addService(services serviceSet, client string) {
	if processes := x.processes[client]; len(processes) > 0 {
		services[processes[0].Service] = true
	}
}

// readersOf returns the services that consume a topic, or receive the requests of a source.
func (x *index) readersOf(t *topic) serviceSet {
	services := serviceSet{}
	if t.source != nil {
		for _, c := range t.source.Calls {
			x.addService(services, c.Instance)
		}
		return services
	}
	for _, p := range t.partitions {
		for _, f := range p.fetches {
			x.addService(services, f.Client)
		}
	}
	for _, a := range x.log.Assignments {
		if slices.ContainsFunc(a.Partitions, func(p traffic.Partition) bool { return p.Topic == t.name }) {
			x.addService(services, a.Client)
		}
	}
	return services
}

// writersOf returns the services that produce to a topic, or call an endpoint. Rows have no known writer.
func (x *index) writersOf(t *topic) serviceSet {
	services := serviceSet{}
	for _, s := range t.sends {
		x.addService(services, s.Client)
	}
	if t.sink != nil {
		for _, c := range t.sink.Calls {
			x.addService(services, c.Instance)
		}
	}
	return services
}

// carriers returns the services that take part in a flow from one of its topics on: the readers of that
// topic and of those that they write in turn, and the writers of the targets.
func (x *index) carriers(f *flow, from *topic) serviceSet {
	services := x.readersOf(from)
	for known := 0; known < len(services); {
		known = len(services)
		for _, t := range x.sortedTopics {
			isTarget := slices.ContainsFunc(f.targets, func(end *target) bool { return end.topic == t })
			for writer := range x.writersOf(t) {
				if services[writer] && !isTarget {
					maps.Copy(services, x.readersOf(t))
				}
			}
		}
	}
	for _, t := range f.targets {
		maps.Copy(services, x.writersOf(t.topic))
	}
	return services
}

// servicesWithRoles returns those that have read or written a topic, or received the requests of a
// source. Any other may take part in any flow, as a relay does that has yet to send its first record.
func (x *index) servicesWithRoles() serviceSet {
	services := serviceSet{}
	for _, t := range x.sortedTopics {
		maps.Copy(services, x.readersOf(t))
		maps.Copy(services, x.writersOf(t))
	}
	for i := range x.log.Sources {
		maps.Copy(services, x.readersOf(&topic{source: &x.log.Sources[i]}))
	}
	return services
}
