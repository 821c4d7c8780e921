package aim

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"odradek/chaos"
	"odradek/chaos/apps/traffic"
)

// A service writes to its fallbacks, which are retry and dead-letter topics, only while something else
// fails. So they are refused during the outage of a dependency. Each is refused for fallbackRefusalTime
// from its first send, and then lets records pass on to the next.
const fallbackRefusalTime = 20 * time.Second

// alternativeTopics returns the topics that the pipelines list as alternatives.
func (d *Director) alternativeTopics() (topics []string) {
	for _, p := range d.plan.App.Pipelines {
		for _, end := range p.Or {
			if d.isTopic(end.Topic) {
				topics = append(topics, end.Topic)
			}
		}
	}
	return topics
}

// fallbackTopics returns the alternatives, and the topics that a service consumes although they are
// neither an input nor an end of a pipeline.
func (d *Director) fallbackTopics() []string {
	app, topics := d.plan.App, d.alternativeTopics()
	for _, s := range d.services {
		for consumed := range s.partitions {
			if !slices.ContainsFunc(app.Inputs, func(in chaos.Input) bool { return in.Topic == consumed.Topic }) &&
				!slices.ContainsFunc(app.Pipelines, func(p chaos.Pipeline) bool { return p.From == consumed.Topic || p.To == consumed.Topic }) {
				topics = append(topics, consumed.Topic)
			}
		}
	}
	slices.Sort(topics)
	return slices.Compact(topics)
}

// refuseFallback refuses the request of an event if it is among the first to a fallback.
func (d *Director) refuseFallback(e traffic.Event) {
	s, refuse := d.current.strike, false
	for _, topic := range d.producedTopics(e) {
		if e.Refuse == nil || !slices.Contains(d.fallbackTopics(), topic) {
			continue
		}
		if s.refusedSince[topic] == 0 {
			s.refusedSince[topic] = e.At
			f := traffic.Fault{
				From: e.At, To: min(e.At+fallbackRefusalTime, s.until), Kind: string(chaos.AimedRefusal),
				Machines: d.entry().Machines, Text: "refuse the sends to " + topic, Aimed: true,
			}
			d.observer.AddFault(f)
			d.target.Notify("fault " + f.String())
		}
		refuse = refuse || e.At < s.refusedSince[topic]+fallbackRefusalTime
	}
	if refuse {
		e.Refuse()
		e.Link.HoldResponses(e.At + refusalDelay)
	}
}

// unrefusedFallbacks returns the fallbacks whose refusal had not started by a time.
func (d *Director) unrefusedFallbacks(by time.Duration) []string {
	return slices.DeleteFunc(d.fallbackTopics(), func(topic string) bool {
		since, refused := d.current.strike.refusedSince[topic]
		return refused && since <= by
	})
}

func (d *Director) noteUnrefusedFallbacks() {
	if topics := d.unrefusedFallbacks(d.current.strike.until); len(topics) > 0 {
		log := d.observer.Log()
		log.Weaknesses = append(log.Weaknesses, fmt.Sprintf("nothing was sent to %s while %s was down, so no such send was refused", strings.Join(topics, " or "), d.current.Peer))
	}
}

// awaitsDeadLetter reports whether the current fault of an incident needs a send, although the program
// sends only for inputs that it can't process.
func (d *Director) awaitsDeadLetter() bool {
	return d.isIncident() && d.current.Moment == chaos.WhileProducing && !d.endsInTopic() && len(d.alternativeTopics()) > 0
}

func (d *Director) skipForLackOfDeadLetters(now time.Duration) {
	const reason = "the program sends only dead letters, and had none at the time"
	log := d.observer.Log()
	log.Weaknesses = append(log.Weaknesses, fmt.Sprintf("the fault %q was skipped, because %s", d.current.AimedFault, reason))
	d.skip(now, reason, true)
}
