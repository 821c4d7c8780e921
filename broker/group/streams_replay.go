package group

import (
	"fmt"
	"strconv"

	"odradek/broker/group/streams"
)

// streams replays a value that is specific to streams groups.
func (r *replay) streams(f *fields) error {
	switch r.kind {
	case keyStreamsGroup:
		epoch, hash, validated, standbys := f.Int32(), f.Int64(), notValidated, 0
		f.tags(func(number uint32, content *fields) {
			switch number {
			case tagValidatedEpoch:
				validated = content.Int32()
			case tagAssignmentSetup:
				for _, c := range content.configs() {
					if c.Key == standbySetting {
						standbys, _ = strconv.Atoi(c.Value)
					}
				}
			}
		})
		return r.apply(f, "streams group", func(g *group) {
			g.streams.epoch, g.streams.hash, g.streams.validated, g.streams.standbys = epoch, hash, validated, standbys
		})
	case keyStreamsTopology:
		topology := f.topology()
		f.tags(nil)
		return r.apply(f, "topology", func(g *group) { g.streams.setTopology(topology) })
	case keyStreamsTarget:
		target := streams.Roles{Active: f.tasks(nil), Standby: f.tasks(nil), Warmup: f.tasks(nil)}
		f.tags(nil)
		return r.apply(f, "target", func(g *group) { g.streams.target[r.name] = target })
	case keyStreamsMember:
		return r.streamsMember(f)
	}
	return r.streamsCurrent(f)
}

func (r *replay) streamsMember(f *fields) error {
	decoded := streamsMember{instance: f.CompactNullableString()}
	decoded.rack, decoded.client = f.CompactNullableString(), Client{f.CompactString(), f.CompactString()}
	decoded.rebalanceTimeout, decoded.topologyEpoch, decoded.process = duration(f.Int32()), f.Int32(), f.CompactString()
	if f.Int8() > 0 {
		decoded.endpoint = &streamsEndpoint{f.CompactString(), f.Uint16()}
		f.tags(nil)
	}
	decoded.tags = f.configs()
	f.tags(nil)
	return r.apply(f, "member", func(g *group) {
		next := copyOrNew(g.streams.members, r.name, newStreamsMember)
		next.rack, next.client, next.rebalanceTimeout, next.topologyEpoch = decoded.rack, decoded.client, decoded.rebalanceTimeout, decoded.topologyEpoch
		next.instance, next.process, next.endpoint, next.tags = decoded.instance, decoded.process, decoded.endpoint, decoded.tags
		g.streams.put(next)
	})
}

func (r *replay) streamsCurrent(f *fields) error {
	epoch, previous, state := f.Int32(), f.Int32(), memberState(f.Int8()-streamsStateBase)
	since := map[streamsTask]int32{}
	assigned := streams.Roles{Active: f.tasks(since), Standby: f.tasks(nil), Warmup: f.tasks(nil)}
	revoking := streams.Roles{Active: f.tasks(since), Standby: f.tasks(nil), Warmup: f.tasks(nil)}
	f.tags(nil)
	if f.Ok() && (state < memberStable || state > memberUnreleased) {
		return fmt.Errorf("%w: unknown member state %d", errMalformed, state)
	}
	return r.apply(f, "assignment", func(g *group) {
		next := copyOrNew(g.streams.members, r.name, newStreamsMember)
		next.epoch, next.previous, next.state, next.assigned, next.revoking, next.assignedEpochs = epoch, previous, state, assigned, revoking, since
		g.streams.put(next)
	})
}
