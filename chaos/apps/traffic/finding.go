package traffic

import (
	"time"

	"odradek/linearizability/verdict"
)

// A Finding is something wrong that happened to a program's records.
type Finding struct {
	Kind    string // for example "acknowledged-lost" or "pipeline-duplicate"
	At      time.Duration
	Client  string   // the instance that is responsible; may be empty
	Records []string // names each affected record
	Text    string   // what happened to the first of them
	Advice  string   // the client setting or change that prevents it
	// Warning is set if a correct program may behave in this way, so the run does not fail.
	Warning bool
	Story   []Step // of the first affected record
	// Lost holds the records of a warning about a loss by the cluster.
	Lost []verdict.LostRecord
}

// A Step is one event in the story of a record.
type Step struct {
	At      time.Duration
	Machine string
	Text    string
	Fault   bool // a fault between the record's events
}
