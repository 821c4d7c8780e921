package mirror

import (
	"context"
	"errors"

	"odradek/internal/mirror/follow"
)

// groupDifferences is Link.GroupDifferences for the topics of the switch, including paused ones.
func (s *Switch) groupDifferences(ctx context.Context) ([]GroupDifference, error) {
	var copied, paused []string
	skipped := s.link.Skipped()
	for _, name := range s.Topics {
		if errors.Is(skipped[name], errPaused) {
			paused = append(paused, name)
		} else {
			copied = append(copied, name)
		}
	}
	differences, err := s.link.GroupDifferences(ctx, copied)
	if err != nil || len(paused) == 0 {
		return differences, err
	}
	more, err := s.link.pausedDifferences(ctx, paused)
	return append(differences, more...), err
}

// pausedDifferences compares the committed offsets of groups in paused mirror topics. No copier
// runs for those topics, but offsets need no translation: only mirror topics can be paused, and
// they keep the source's offsets.
func (l *Link) pausedDifferences(ctx context.Context, topics []string) ([]GroupDifference, error) {
	return l.compareGroups(ctx, topics, sameOffset)
}

func sameOffset(_ follow.Partition, offset int64) (int64, bool) { return offset, true }
