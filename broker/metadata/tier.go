package metadata

// Tier is the committed state of a partition's records in the object store. The zero value
// describes a partition that has never been tiered.
type Tier struct {
	// Active is set from the first change until tiering is disabled for the topic. If it is not
	// set, all fields except Version are zero.
	Active bool
	// Version increases with every new manifest, and when tiering is disabled.
	Version int64
	// Start is the partition's log start offset. It never decreases while Active is set. It exceeds
	// End if records were deleted before they were uploaded.
	Start int64
	// End is the offset after the last tiered record, and LastEpoch is that record's leader epoch.
	End       int64
	LastEpoch int32
	// Bytes is the total size of the manifest's segments.
	Bytes int64
	// Manifest is the name of the object that lists the segments, or empty if there is none.
	Manifest string
}

// Empty reports whether the object store has no readable records of the partition.
func (t Tier) Empty() bool { return t.Start >= t.End }

// Next returns the offset from which the next upload continues. All earlier records are tiered or
// deleted, so replicas may delete them.
func (t Tier) Next() int64 { return max(t.Start, t.End) }

// LogStart returns the log start offset that clients see, given the start of the local log.
func (t Tier) LogStart(localStart int64) int64 {
	if t.Empty() {
		return max(t.Start, localStart)
	}
	return t.Start
}

// TierChange is a leader's request to change the Tier of its partition.
type TierChange struct {
	TopicID     UUID
	Index       int32
	LeaderEpoch int32
	// Start is the lowest log start offset after the change.
	Start int64

	// Manifest is the name of a new manifest. If it is empty, only Start changes, and the fields
	// below are ignored.
	Manifest string
	// Predecessor is the Version that the new manifest replaces.
	Predecessor int64
	Version     int64
	End         int64
	LastEpoch   int32
	Bytes       int64
}

// Apply returns the state after a change. ok is false if the change replaces another manifest than
// the current one, or moves Version or End back. Applying a change twice has no further effect.
func (t Tier) Apply(c TierChange) (next Tier, ok bool) {
	next = t
	next.Active, next.Start = true, max(t.Start, c.Start)
	if c.Manifest == "" || c.Manifest == t.Manifest {
		return next, true
	}
	if c.Predecessor != t.Version || c.Version <= t.Version || c.End < t.End {
		return t, false
	}
	next.Manifest, next.Version, next.End, next.LastEpoch, next.Bytes = c.Manifest, c.Version, c.End, c.LastEpoch, c.Bytes
	return next, true
}
