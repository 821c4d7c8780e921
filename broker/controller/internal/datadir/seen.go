package datadir

import (
	"slices"
	"strings"

	"odradek/broker/metadata"
)

// seenDirectory is a data directory that the node has used.
type seenDirectory struct {
	ID   metadata.UUID `json:"id"`
	Path string        `json:"path"` // last known path; may be empty
	// Mount is the last known MountID of its file system. Release 0.1.0 didn't write it (see
	// stillMounted).
	Mount string `json:"mount,omitempty"`
	// Away is set when the node starts without this directory. It is cleared when the node next
	// registers with the directory present.
	Away bool `json:"away,omitempty"`
	// Torn is set when the directory may have lost unsynced writes, and is cleared when all of its
	// logs have been recovered. The boot ID and Mount can't show that, because every start replaces
	// them. Earlier releases drop it.
	Torn bool `json:"torn,omitempty"`
}

// seenMax limits State.Seen. It is many times the number of directories that a node has.
const seenMax = 64

// seen returns the entry of a directory in s.Seen, or nil.
func (s *State) seen(id metadata.UUID) *seenDirectory {
	for i := range s.Seen {
		if s.Seen[i].ID == id {
			return &s.Seen[i]
		}
	}
	return nil
}

// updateSeen records which directories are present and which are missing.
func (s *State) updateSeen(dirs []Dir, mounts map[metadata.UUID]string) {
	for _, id := range s.Directories {
		if s.seen(id) == nil {
			s.Seen = append(s.Seen, seenDirectory{ID: id})
		}
	}
	before := len(s.Seen) > 0
	for _, d := range dirs {
		if s.seen(d.ID) == nil {
			// A directory that is not new but is not listed must have been missing before: release
			// 0.1.0 dropped missing directories from this file.
			back := before && d.identity != nil && !d.identity.fresh
			s.Seen = append(s.Seen, seenDirectory{ID: d.ID, Away: back})
		}
		s.seen(d.ID).Path, s.seen(d.ID).Mount = d.Path, mounts[d.ID]
		if d.isFresh() && holdsLogs(s.disk, d.Path) {
			// Only its meta.properties was deleted: this is the same directory under a new ID.
			s.Seen = slices.DeleteFunc(s.Seen, func(old seenDirectory) bool { return old.Path == d.Path && old.ID != d.ID })
		}
	}
	for i := range s.Seen {
		s.Seen[i].Torn = s.Seen[i].Torn || !s.intact
		if !slices.Contains(s.available, s.Seen[i].ID) {
			s.Seen[i].Away = true
		} else if s.Seen[i].Away {
			s.returned = append(s.returned, s.Seen[i].ID)
		}
	}
	if extra := len(s.Seen) - seenMax; extra > 0 {
		s.Seen = s.Seen[extra:]
	}
}

// Torn reports whether a directory's logs may have holes from a power loss, which need not be recent.
func (s *State) Torn(id metadata.UUID) bool {
	seen := s.seen(id)
	return seen != nil && seen.Torn
}

// NoteRecovered clears Torn for the usable directories for which recovered returns true.
func (s *State) NoteRecovered(recovered func(metadata.UUID) bool) error {
	changed := false
	for _, id := range s.available {
		if s.Torn(id) && recovered(id) {
			s.seen(id).Torn, changed = false, true
		}
	}
	if !changed {
		return nil
	}
	return s.Save()
}

// replacementID stands in State.Seen for a directory that took the place of this one.
var replacementID metadata.UUID

// NoteReplacement records that the node has run on another directory instead of dir. That one is
// now missing, and may have the only logs of some partitions.
func (s *State) NoteReplacement(dir string) error {
	if slices.ContainsFunc(s.Seen, func(seen seenDirectory) bool { return seen.ID == replacementID }) {
		return nil
	}
	s.Seen = append(s.Seen, seenDirectory{ID: replacementID, Path: dir, Away: true})
	return s.Save()
}

// Missing describes the directories that the node has used, but that are not among dirs.
func (s *State) Missing(dirs []Dir) (missing []string) {
	for _, seen := range s.Seen {
		if !slices.ContainsFunc(dirs, func(d Dir) bool { return d.ID == seen.ID || d.Err != nil && d.Path == seen.Path }) {
			name := "directory.id " + seen.ID.String()
			if seen.ID == replacementID {
				name = "the directory that had replaced this one"
			}
			missing = append(missing, strings.TrimSpace(seen.Path+" ("+name+")"))
		}
	}
	return missing
}

// Replaces reports whether a directory was empty at this start, and another one had its path before.
func (s *State) Replaces(d Dir) bool {
	return d.isFresh() && slices.ContainsFunc(s.Seen, func(seen seenDirectory) bool { return seen.Path == d.Path && seen.ID != d.ID })
}

// Returned returns the directories that are present now, but were missing at the last registration.
func (s *State) Returned() []metadata.UUID { return s.returned }

// Rename changes the ID of a directory.
func (s *State) Rename(from, to metadata.UUID) {
	if s.Directory == from {
		s.Directory = to
	}
	if i := slices.Index(s.Directories, from); i >= 0 {
		s.Directories[i] = to
	}
	if seen := s.seen(from); seen != nil {
		seen.ID = to
	}
}
