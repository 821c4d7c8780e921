package app

import "encoding/json"

// Task is what a simulation passes to an instance, as JSON in its only argument.
type Task struct {
	Number    int      `json:"number"`
	Instances int      `json:"instances"`
	Args      []string `json:"app_args,omitempty"`
	Seeds     []string `json:"seeds"`
	// StartNs is the wall-clock time at the start of the simulation, in nanoseconds since 1970.
	// HealedNs is when the last fault ends, relative to it.
	StartNs  int64 `json:"start_ns"`
	HealedNs int64 `json:"healed_ns"`
}

// CommandLine returns the command line that starts an instance with the task.
func (t Task) CommandLine() []string {
	text, err := json.Marshal(t)
	if err != nil {
		panic("app: cannot encode a task as JSON: " + err.Error()) // it consists only of strings and numbers
	}
	return []string{"odradek-guest", string(text)}
}
