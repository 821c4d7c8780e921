package vectors

import (
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// permissionsDirectory holds the recorded responses to the user GuestName, one file per entry of
// permissionSets.
const permissionsDirectory = "rights"

// grant is an ACL that allows the user GuestName one operation, or all operations, on all resources
// of a type.
type grant struct {
	operation kmsg.ACLOperation
	resource  string
}

type permissionSet struct {
	name   string
	grants []grant
}

// permissionSets lists sets of ACLs for the user GuestName. Every kind of request is recorded once
// under each set.
var permissionSets = []permissionSet{
	{"none", nil},
	{"describe", []grant{{8, "all topics"}, {8, "all groups"}, {8, "all transactions"}, {8, "cluster"}, {10, "cluster"}}},
	{"read", []grant{{3, "all topics"}, {3, "all groups"}}},
	{"write", []grant{{4, "all topics"}, {4, "all transactions"}}},
	{"all", []grant{{2, "all topics"}, {2, "all groups"}, {2, "all transactions"}, {2, "cluster"}}},
}

// permissionSets44 are those for the request versions that Kafka 4.4 added.
var permissionSets44 = []permissionSet{
	{"transactions-4.4", []grant{{4, "all transactions"}}},
	{"groups-4.4", []grant{{4, "all transactions"}, {2, "all groups"}, {4, "all topics"}}},
	{"topics-4.4", []grant{{4, "all transactions"}, {3, "all groups"}, {3, "all topics"}}},
}

// Guests holds dialers for the two users of a cluster with ACLs. Root connects as the
// administrator. Guest connects as the user GuestName, who initially has no permissions.
type Guests struct{ Root, Guest Dialer }

// SequenceAs is like Sequence, but sends the requests as the user GuestName. Only the requests that
// change that user's permissions are sent as the administrator.
func (g Guests) SequenceAs(ctx context.Context, name string, moves []Move) ([]Step, error) {
	p := &player{ctx: ctx, dial: g.Root, symbols: symbols{}, guest: &guest{dial: g.Guest}}
	return p.play(script{name, func(p *player) {
		s := newSequencer(p, name)
		s.deleteAllACLs()
		s.run(moves)
	}})
}

// everyKind returns one move of each kind with default options, in its first and last version.
// Deletions come last.
func everyKind(versions map[kmsg.Key][2]int16) (moves []Move) {
	kinds := slices.DeleteFunc(slices.Concat(Kinds(), permissionMoves[2:]), func(k Kind) bool { return k.Name == joinSecondMember })
	slices.SortStableFunc(kinds, func(a, b Kind) int { return sortOrder(a) - sortOrder(b) })
	for _, k := range kinds {
		for _, version := range slices.Compact([]int16{versions[k.Key][0], versions[k.Key][1]}) {
			m := Move{Kind: k.Name, Version: version}
			for _, d := range k.Dimensions {
				m.With = append(m.With, d.Options[0])
			}
			moves = append(moves, m)
		}
	}
	return moves
}

// sortOrder returns a sort key that puts destructive kinds of request last, so that they do not
// affect the others. Replacing a topic's configuration counts as destructive, because Kafka's next
// retention check then deletes the topic's records.
func sortOrder(k Kind) int {
	switch {
	case k.Name == "delete records":
		return 1
	case k.Name == "set configs":
		return 2
	case strings.HasPrefix(k.Name, "delete"):
		return 3
	}
	return 0
}

// playPermissionSets sends every kind of request under each permission set.
func (g Guests) playPermissionSets(ctx context.Context, each func(name string, steps []Step, err error) error) error {
	versions, err := Versions(ctx, g.Root)
	if err != nil {
		return err
	}
	// Versions 0 to 2 are advertised for old clients, but are not supported.
	versions[kmsg.Produce] = [2]int16{3, versions[kmsg.Produce][1]}
	newest := everyKind(versions)
	versions[kmsg.TxnOffsetCommit], versions[kmsg.DeleteGroups] = [2]int16{0, 5}, [2]int16{0, 2} // as in Kafka 4.3
	older := everyKind(versions)
	added := slices.DeleteFunc(newest, func(m Move) bool {
		return slices.ContainsFunc(older, func(o Move) bool { return o.Kind == m.Kind && o.Version == m.Version })
	})
	if err := g.playUnder(ctx, permissionSets, older, each); err != nil || len(added) == 0 {
		return err
	}
	return g.playUnder(ctx, permissionSets44, added, each)
}

func (g Guests) playUnder(ctx context.Context, sets []permissionSet, requests []Move, each func(name string, steps []Step, err error) error) error {
	for _, r := range sets {
		var moves []Move
		for _, g := range r.grants {
			moves = append(moves, Move{"add an ACL", 3, []string{"allow", fmt.Sprint(int8(g.operation)), g.resource, "User:" + GuestName, "*"}})
		}
		steps, err := g.SequenceAs(ctx, "rights-"+r.name, append(moves, requests...))
		if err := each(r.name, steps, err); err != nil {
			return fmt.Errorf("permission set %s, after %d steps: %w", r.name, len(steps), err)
		}
	}
	return nil
}

// RecordRights records the reference's responses under each permission set, and passes the files to
// write.
func (g Guests) RecordRights(ctx context.Context, write func(file string, content []byte) error) error {
	return g.playPermissionSets(ctx, func(name string, steps []Step, err error) error {
		if err != nil {
			return err
		}
		content, err := linePerStep(steps)
		if err != nil {
			return err
		}
		return write(path.Join(permissionsDirectory, name+".json"), content)
	})
}

// RunRights sends every kind of request as the user GuestName under each permission set, and
// compares the broker's responses with the recordings in files. The cluster must meet the
// requirements of Run, and have ACLs enabled.
func (g Guests) RunRights(ctx context.Context, files fs.FS) (report Report, err error) {
	err = g.playPermissionSets(ctx, func(name string, steps []Step, playErr error) error {
		content, err := fs.ReadFile(files, path.Join(permissionsDirectory, name+".json"))
		if err != nil {
			return err
		}
		var want []Step
		if err := json.Unmarshal(content, &want); err != nil {
			return err
		}
		differences, err := CompareSteps("permission set "+name, steps, want)
		report.Steps += len(steps)
		report.Differences = append(report.Differences, differences...)
		if playErr != nil {
			return playErr
		}
		return err
	})
	return report, err
}
