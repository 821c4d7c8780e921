package incidents

import (
	"slices"

	"odradek/chaos"
)

// Settings are the section checklist of a services file.
type Settings struct {
	Deadline chaos.Duration // see chaos.Incident
	// Skip and Accept hold, by name, why an incident does not run, or why its failure is accepted.
	Skip, Accept map[string]string
	// Poison is a record that the consumers of PoisonTopic cannot process, or nil.
	Poison      *chaos.InputRecord
	PoisonTopic string
	// Duplicates lists the topics whose consumers must cope with the same input twice.
	Duplicates []string
}

// List returns the checklist, without the incidents that need a declaration and have none.
func (s Settings) List() []Incident {
	return slices.DeleteFunc(slices.Clone(All), func(in Incident) bool { return s.missingKey(in) != "" })
}

// missingKey returns the key that an incident needs and the settings lack, or "".
func (s Settings) missingKey(in Incident) string {
	switch {
	case in.needs == poison && s.Poison == nil:
		return "poison"
	case in.needs == duplicates && len(s.Duplicates) == 0:
		return "duplicates"
	}
	return ""
}
