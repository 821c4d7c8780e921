package group

// Census counts groups by type and state.
type Census map[TypeAndState]int

// TypeAndState is a group's type, such as TypeClassic, and its state, as ListGroups reports them.
type TypeAndState struct {
	Type  string
	State State
}

// NewCensus returns a Census with a count of 0 for every state of every type.
func NewCensus() Census {
	census := Census{}
	for groupType, states := range map[string][]State{
		TypeClassic:  {Empty, PreparingRebalance, CompletingRebalance, Stable, Dead},
		TypeConsumer: {Empty, Assigning, Reconciling, Stable},
		TypeShare:    {Empty, Stable},
		TypeStreams:  {Empty, NotReady, Assigning, Reconciling, Stable},
	} {
		for _, state := range states {
			census[TypeAndState{groupType, state}] = 0
		}
	}
	return census
}

// AddCensus adds the machine's groups to census.
func (m *Machine) AddCensus(census Census) {
	for _, g := range m.groups {
		groupType, _, state := g.listing()
		census[TypeAndState{groupType, state}]++
	}
}
