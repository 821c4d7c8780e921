package reports

import "slices"

// An App is the part of a Run that describes a user's program.
type App struct {
	Instances []Machine `json:"instances,omitempty"`
	// Brokers and Leaders replace Run.Nodes and Run.Partitions if the cluster was observed only from
	// the outside. A leader's spans are named after the broker, and are unnamed while there is none.
	Brokers []Machine  `json:"brokers,omitempty"`
	Leaders []Lane     `json:"leaders,omitempty"`
	Topics  []AppTopic `json:"topics,omitempty"`
	// Consumed has an entry for each group and partition that it consumes, sorted by both.
	Consumed []Consumed `json:"consumed,omitempty"`
	// Warnings are findings that do not fail the run.
	Warnings []Violation `json:"warnings,omitempty"`
}

// A Machine is an instance or broker with the faults that affected it.
type Machine struct {
	Name   string  `json:"name"`
	Lives  []Span  `json:"lives,omitempty"` // as in Node
	Faults []Fault `json:"faults,omitempty"`
}

// A Lane is a named row of spans.
type Lane struct {
	Name  string `json:"name"`
	Spans []Span `json:"spans,omitempty"`
}

// An AppTopic summarizes how a program used a topic.
type AppTopic struct {
	Name       string   `json:"name"`
	Partitions int      `json:"partitions"`
	Producers  []string `json:"producers,omitempty"`
	Consumers  []string `json:"consumers,omitempty"`
	Groups     []string `json:"groups,omitempty"`
	Records    int      `json:"records"` // at the end of the run; -1 if that is unknown
}

// Consumed is the history of a partition in a group.
type Consumed struct {
	Group     string `json:"group"`
	Partition string `json:"partition"`
	// Owners are named after the instances. They overlap in a share group, and while an instance has
	// not noticed that it lost the partition.
	Owners    []Span        `json:"owners,omitempty"`
	Committed []OffsetPoint `json:"committed,omitempty"`
	LogEnd    []OffsetPoint `json:"logEnd,omitempty"`
}

// An OffsetPoint is an offset that holds from At until the next point.
type OffsetPoint struct {
	At     Time  `json:"t"`
	Offset int64 `json:"o"`
}

// A Story lists what happened to the records that the user asked to follow.
type Story struct {
	Title string     `json:"title"`           // the key or offset
	Steps []Evidence `json:"steps,omitempty"` // ordered by time; empty if no record matches
}

// Limits on the app's part of a page.
const (
	appTopicsMax    = 100
	consumedMax     = 40
	spansMax        = 200 // per row
	offsetPointsMax = 200 // per curve
	storyStepsMax   = 500
)

// truncateApp reduces the app and the story to the page's limits.
func (r *Run) truncateApp() {
	if r.Story != nil {
		r.Story = &Story{r.Story.Title, keepFirst(r, r.Story.Steps, storyStepsMax, "steps of the followed record")}
	}
	if r.App == nil {
		return
	}
	app := *r.App
	r.App = &app
	app.Topics = keepFirst(r, app.Topics, appTopicsMax, "topics")
	app.Warnings = keepFirst(r, app.Warnings, violationsMax, "warnings")
	app.Instances = slices.Clone(app.Instances)
	for i := range app.Instances {
		m := &app.Instances[i]
		m.Lives = keepFirst(r, m.Lives, spansMax, "processes of "+m.Name)
	}
	app.Leaders = slices.Clone(keepFirst(r, app.Leaders, partitionsMax, "partitions"))
	for i := range app.Leaders {
		l := &app.Leaders[i]
		l.Spans = keepFirst(r, l.Spans, spansMax, "leaders of "+l.Name)
	}
	app.Consumed = slices.Clone(keepFirst(r, app.Consumed, consumedMax, "partitions of groups"))
	thinned := false
	for i := range app.Consumed {
		c := &app.Consumed[i]
		thinned = thinned || max(len(c.Committed), len(c.LogEnd)) > offsetPointsMax
		c.Owners, c.Committed, c.LogEnd = keepFirst(r, c.Owners, spansMax, "owners of "+c.Partition), samplePoints(c.Committed), samplePoints(c.LogEnd)
	}
	if thinned {
		r.LeftOut = append(slices.Clip(r.LeftOut), "the curves of committed offsets and log ends show a sample of their changes")
	}
}

// samplePoints returns at most offsetPointsMax evenly spaced points, including the first and the last.
func samplePoints(points []OffsetPoint) []OffsetPoint {
	if len(points) <= offsetPointsMax {
		return points
	}
	kept := make([]OffsetPoint, offsetPointsMax)
	for i := range kept {
		kept[i] = points[i*(len(points)-1)/(offsetPointsMax-1)]
	}
	return kept
}
