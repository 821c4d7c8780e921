package streams

// vertex is a subtopology, or a repartition topic without an explicit partition count. Edges follow
// the flow of records.
type vertex struct {
	count   int32 // the largest partition count among the inputs that are known
	unknown int   // the number of other inputs
	outputs []*vertex
	final   bool
}

func (v *vertex) connect(to *vertex) {
	v.outputs = append(v.outputs, to)
	to.unknown++
}

// deriveCounts gives each repartition topic without a partition count the largest count among the
// inputs of its writers. The count stays 0 if no topic with a known count leads to the topic.
func (c *configurer) deriveCounts() {
	topics := map[string]*vertex{}
	for name, n := range c.internal {
		if n == 0 {
			topics[name] = &vertex{}
		}
	}
	var roots []*vertex
	for _, s := range c.t.Subtopologies {
		v := &vertex{}
		for _, name := range s.Reads() {
			if topic := topics[name]; topic != nil {
				topic.connect(v)
			}
			v.count = max(v.count, c.partitions(name))
		}
		for _, name := range s.Sinks {
			if topic := topics[name]; topic != nil {
				v.connect(topic)
			}
		}
		if v.count > 0 {
			roots = append(roots, v)
		}
	}
	propagate(roots)
	for name, topic := range topics {
		c.internal[name] = topic.count
	}
}

// propagate passes the counts of roots through the graph in topological order, in linear time. The
// graph may have cycles: the two sides of a foreign-key join write to each other. If every vertex
// waits for another, the first one with a known input continues without its other inputs.
func propagate(roots []*vertex) {
	var ready, waiting []*vertex
	enqueue := func(v *vertex) {
		if v.unknown == 0 {
			ready = append(ready, v)
		} else {
			waiting = append(waiting, v)
		}
	}
	for _, v := range roots {
		enqueue(v)
	}
	for len(ready)+len(waiting) > 0 {
		var v *vertex
		if len(ready) > 0 {
			v, ready = ready[0], ready[1:]
		} else {
			v, waiting = waiting[0], waiting[1:]
		}
		if v.final {
			continue
		}
		v.final = true
		for _, next := range v.outputs {
			if !next.final {
				next.count = max(next.count, v.count)
				next.unknown--
				enqueue(next)
			}
		}
	}
}
