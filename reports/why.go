package reports

// Why shows when a failure became likely: the share of failing branches over time, and the events
// where it rises.
type Why struct {
	Kind        string          `json:"kind"`   // of the violation
	Method      string          `json:"method"` // how the curve was measured
	Points      []WhyPoint      `json:"points"` // ordered by time
	Conclusions []WhyConclusion `json:"conclusions"`
	Notes       []string        `json:"notes,omitempty"`
}

// A WhyPoint counts the branches that start at one time. Low and High bound the share of failing
// ones with 95 % confidence.
type WhyPoint struct {
	At     Time    `json:"at"`
	Runs   int     `json:"runs"`
	Failed int     `json:"failed"`
	Low    float64 `json:"low"`
	High   float64 `json:"high"`
}

// A WhyConclusion describes a rise of the curve. If it explains why there is none, To is 0.
type WhyConclusion struct {
	From     Time       `json:"from"`
	To       Time       `json:"to"`
	Text     string     `json:"text"`
	Events   []WhyEvent `json:"events,omitempty"`
	Commands []Figure   `json:"commands,omitempty"` // replay single branches
}

// A WhyEvent is an event at or near a rise.
type WhyEvent struct {
	At       Time   `json:"at"`
	Relation string `json:"relation"` // to the rise, such as "before"
	Text     string `json:"text"`
}
