package console

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/base/quote"
	"odradek/broker/metadata"
	"odradek/internal/admin/groups"
	"odradek/internal/admin/skip"
)

// groupRow is a group in the list.
type groupRow struct {
	Name  string `json:"name"`
	Type  string `json:"type"`
	State string `json:"state"`
	Lag   int64  `json:"lag"` // in records, or -1 if unknown
}

var groupOrders = map[string]func(a, b groupRow) int{
	"type":  func(a, b groupRow) int { return strings.Compare(a.Type, b.Type) },
	"state": func(a, b groupRow) int { return strings.Compare(a.State, b.State) },
	"lag":   func(a, b groupRow) int { return cmp.Compare(a.Lag, b.Lag) },
}

func listGroups(c *call) (any, error) {
	listed, err := groups.List(c.Context(), c.client)
	if err != nil {
		return nil, err
	}
	var page list[groupRow]
	if topic := c.text("topic"); topic == "" {
		page = searchGroups(c, listed)
	} else if page, err = listGroupsOf(c, topic, listed); err != nil {
		return nil, err
	}
	// A partition without a leader has no coordinator, so no node lists its groups. Users who may not
	// describe the topic can't learn that.
	if t, err := c.topic(metadata.GroupTopic); err == nil && rowOf(t, nil).Offline > 0 {
		page.Missing = "Groups may be missing, because partitions of " + t.Topic + " have no leader."
	}
	return page, nil
}

func searchGroups(c *call, listed []groups.Listed) (page list[groupRow]) {
	rows, search := []groupRow{}, c.searched()
	for _, g := range listed {
		if strings.Contains(strings.ToLower(g.Group), search) {
			rows = append(rows, groupRow{g.Group, g.Type, g.State, -1})
		}
	}
	var err error
	if c.text("sort") == "lag" {
		err = measureLags(c, listed, rows)
		page = paginate(c, rows, groupOrders)
	} else {
		page = paginate(c, rows, groupOrders)
		err = measureLags(c, listed, page.Rows)
	}
	page.Missing = missing("The lag of some groups is unknown.", err)
	return page
}

// measureLags sets the lag in rows. Groups whose offsets can't be read keep a lag of -1.
func measureLags(c *call, listed []groups.Listed, rows []groupRow) error {
	byName := map[string]*groupRow{}
	for i := range rows {
		byName[rows[i].Name] = &rows[i]
	}
	listed = slices.DeleteFunc(listed, func(g groups.Listed) bool { return byName[g.Group] == nil })
	progress, err := groups.ProgressOfAll(c.Context(), c.client, listed)
	for name, partitions := range progress {
		byName[name].Lag = groups.TotalLag(partitions)
	}
	return err
}

// listGroupsOf lists the groups that have offsets or assigned partitions in a topic, with their lag
// in it.
func listGroupsOf(c *call, topic string, listed []groups.Listed) (list[groupRow], error) {
	progress, err := groups.ProgressOfAll(c.Context(), c.client, listed)
	// Ignore errors of single groups: the user may be allowed to list a group but not to describe
	// it, and a group may just have been deleted.
	if err != nil && (progress == nil || !errors.Is(err, kerr.GroupAuthorizationFailed) && !errors.Is(err, kerr.GroupIDNotFound)) {
		return list[groupRow]{}, err
	}
	rows := []groupRow{}
	for _, g := range listed {
		if partitions := slices.DeleteFunc(progress[g.Group], func(r groups.Row) bool { return r.Topic != topic }); len(partitions) > 0 {
			rows = append(rows, groupRow{g.Group, g.Type, g.State, groups.TotalLag(partitions)})
		}
	}
	return paginate(c, rows, groupOrders), nil
}

// groupView describes a group and its lag. Partitions is truncated to lagsMax entries, and Total is
// the full count.
type groupView struct {
	Name        string            `json:"name"`
	Type        string            `json:"type"`
	State       string            `json:"state"`
	Coordinator string            `json:"coordinator"`
	Assignor    string            `json:"assignor"`
	Lag         int64             `json:"lag"`
	BehindMs    int64             `json:"behind"` // the maximum over the partitions, or -1 if unknown
	Members     []memberView      `json:"members"`
	Partitions  []lagView         `json:"partitions"` // sorted by lag, largest first
	Total       int               `json:"total"`
	Settings    map[string]string `json:"settings,omitempty"` // those that are set on the group
	Blocked     []string          `json:"blocked,omitempty"`
}

type memberView struct {
	ID         string `json:"id"`
	Client     string `json:"client"`
	Host       string `json:"host"`
	Partitions int    `json:"partitions"`
}

// lagView is a group's position in one partition. Unknown numbers are -1.
type lagView struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Current   int64  `json:"current"`
	End       int64  `json:"end"`
	Lag       int64  `json:"lag"`
	BehindMs  int64  `json:"behind"` // the age of the record that the group reads next
	Member    string `json:"member"`
}

// lagsMax is the maximum number of partitions shown for a group.
const lagsMax = 1000

// memberBytesMax limits the client ID that is repeated for each partition. The list of members has the
// whole ID.
const memberBytesMax = 256

func describeGroup(c *call) (any, error) {
	g, err := groups.Describe(c.Context(), c.client, c.text("name"))
	if err != nil {
		return nil, err
	}
	rows, err := groups.Progress(c.Context(), c.client, g)
	if err != nil {
		return nil, err
	}
	view := groupView{Name: g.Group, Type: g.Type, State: g.State, Coordinator: g.Coordinator, Assignor: g.Assignor, BehindMs: groups.TimeLag(rows), Members: []memberView{}, Partitions: []lagView{}, Total: len(rows)}
	for _, m := range g.Members {
		n := 0
		m.Partitions.Each(func(string, int32) { n++ })
		view.Members = append(view.Members, memberView{m.ID, m.ClientID, m.Host, n})
	}
	slices.SortStableFunc(rows, func(a, b groups.Row) int { return cmp.Compare(b.Lag, a.Lag) })
	settings, _ := groups.ReadSettings(c.Context(), c.client, g.Group) // They need a further permission.
	view.Lag, view.Settings, view.Blocked = groups.TotalLag(rows), settings[g.Group].Values, groups.Blockages(c.Context(), c.client, g, rows)
	for _, r := range rows[:min(len(rows), lagsMax)] {
		each := lagView{Topic: r.Topic, Partition: r.Partition, Current: r.Current, End: r.End, Lag: r.Lag, BehindMs: r.LagMs, Member: r.ClientID}
		if len(each.Member) > memberBytesMax {
			each.Member = strings.ToValidUTF8(each.Member[:memberBytesMax], "") + "…"
		}
		view.Partitions = append(view.Partitions, each)
	}
	return view, nil
}

// resetForm is a reset of a group's offsets as the user entered it.
type resetForm struct {
	Group, Topic string
	Partitions   input
	To           string // earliest, latest, offset, time, shift or skip
	Offset       input  // with shift, the number of offsets
	Time         input
}

// parse returns the partitions, and the offset, shift or time that f.To needs.
func (f resetForm) parse(c *call) (partitions []int32, target int64, err error) {
	if f.To == "skip" && f.Partitions.isEmpty() {
		return nil, 0, fieldError("partitions", "Name the partition in which to skip a record.")
	}
	if partitions, err = c.partitionsOf(f.Topic, "partitions", f.Partitions); err != nil {
		return nil, 0, err
	}
	switch f.To {
	case "offset":
		target, err = f.Offset.offset("offset")
	case "shift":
		target, err = f.Offset.integer("offset", math.MinInt64/2, math.MaxInt64/2)
	case "time":
		target, err = f.Time.timeMs("time")
	}
	return partitions, target, err
}

// setOffsets plans a reset of a group's committed offsets. It covers the given partitions of a topic,
// the whole topic or, if none is given, all partitions in which the group has committed offsets.
func setOffsets(c *call) (*change, error) {
	params, err := decodeParams[resetForm](c)
	if err != nil {
		return nil, err
	}
	partitions, target, err := params.parse(c)
	if err != nil {
		return nil, err
	}
	g, err := groups.Describe(c.Context(), c.client, params.Group)
	isNew := errors.Is(err, kerr.GroupIDNotFound)
	if err != nil && !isNew {
		return nil, err
	}
	if len(g.Members) > 0 {
		return nil, httpError(http.StatusConflict, fmt.Sprintf("The group has %s. Stop all members before you set its offsets.", english.Plural(len(g.Members), "member", "")))
	}
	committed := kadm.Offsets{}
	if !isNew {
		if committed, err = groups.Committed(c.Context(), c.client, g); err != nil {
			return nil, err
		}
	}
	wanted := kadm.TopicsSet{}
	committed.Each(func(o kadm.Offset) {
		if params.Topic == "" {
			wanted.Add(o.Topic, o.Partition)
		}
	})
	if params.Topic != "" {
		wanted.Add(params.Topic, partitions...)
	}
	if len(wanted) == 0 {
		return nil, httpError(http.StatusConflict, "The group has no offsets. Name a topic to set them for.")
	}
	title, timestamp := "Set offsets of group "+g.Group, time.Time{}
	if params.To == "time" {
		title, timestamp = title+" to "+timeText(target), time.UnixMilli(target)
	}
	var targetWarnings []string
	next, err := groups.Next(c.Context(), c.client, committed, wanted, timestamp, func(p groups.Place) (int64, error) {
		switch params.To {
		case "earliest":
			return p.Start, nil
		case "latest", "time":
			return p.At, nil
		case "offset":
			if target < p.Start || target > p.End {
				targetWarnings = append(targetWarnings, fmt.Sprintf("%s-%d has only the offsets from %d to %d, so the nearest one is used.", p.Topic, p.Partition, p.Start, p.End))
			}
			return target, nil
		case "shift":
			if p.Committed < 0 {
				return 0, httpError(http.StatusConflict, "The group has no offset to shift in this partition.")
			}
			if next := skip.Missed(c.Context(), c.client, p, target); next >= 0 {
				targetWarnings = append(targetWarnings, fmt.Sprintf("%s-%d: this skips no committed record, because the next one is at offset %d.", p.Topic, p.Partition, next))
			}
			return p.Committed + target, nil
		case "skip":
			after, err := skip.Offset(c.Context(), c.client, p)
			if warning := skip.Warning(p, after); warning != "" {
				targetWarnings = append(targetWarnings, warning+".")
			}
			return after, err
		}
		return 0, httpError(http.StatusBadRequest, "The target must be earliest, latest, offset, time, shift or skip.")
	})
	if errors.Is(err, skip.ErrNoRecord) {
		return nil, httpError(http.StatusConflict, err.Error())
	}
	if err != nil {
		return nil, err
	}
	planned := &change{Title: title, Confirm: "Set offsets", apply: func(c *call) error { return groups.Commit(c.Context(), c.client, g, next) }}
	planned.Effects, planned.Warnings = offsetEffects(committed, next, params.To == "skip")
	planned.Warnings = append(planned.Warnings, targetWarnings...)
	for _, each := range planned.Effects {
		planned.basis += each.What + each.Before + "\n" // the targets stay as previewed, although the topics grow
	}
	if params.To == "skip" || params.To == "shift" && target > 0 {
		g.KeepFinished(committed, next)
	}
	for _, warning := range g.RedeliveryWarnings(committed, next) {
		planned.Warnings = append(planned.Warnings, "Note: "+warning+".")
	}
	return planned, nil
}

// offsetEffects describes the effects of replacing a group's committed offsets with next. With
// skipsOne, each move passes one record, however many offsets it covers.
func offsetEffects(committed, next kadm.Offsets, skipsOne bool) (effects []effect, warnings []string) {
	reread, skipped := int64(0), int64(0)
	for _, to := range next.Sorted() {
		each := effect{What: fmt.Sprintf("%s, partition %d", to.Topic, to.Partition), After: fmt.Sprintf("offset %d", to.At)}
		if from, known := committed.Lookup(to.Topic, to.Partition); known {
			each.Before = fmt.Sprintf("offset %d", from.At)
			if skipsOne {
				from.At = to.At - 1
			}
			reread, skipped = reread+max(from.At-to.At, 0), skipped+max(to.At-from.At, 0)
			switch {
			case to.At < from.At:
				each.After += fmt.Sprintf(": %s again", english.Plural(int(from.At-to.At), "record", ""))
			case to.At > from.At:
				each.After += fmt.Sprintf(": %s skipped", english.Plural(int(to.At-from.At), "record", ""))
			default:
				each.After += ": no change"
			}
		}
		effects = append(effects, each)
	}
	if reread > 0 {
		warnings = append(warnings, "The group will read "+english.Plural(int(reread), "record", "")+" again.")
	}
	if skipped > 0 {
		warnings = append(warnings, "The group will skip "+english.Plural(int(skipped), "record", "")+".")
	}
	return effects, warnings
}

func deleteGroup(c *call) (*change, error) {
	params, err := decodeParams[struct{ Group string }](c)
	if err != nil {
		return nil, err
	}
	g, err := groups.Describe(c.Context(), c.client, params.Group)
	if err != nil {
		return nil, err
	}
	if len(g.Members) > 0 {
		return nil, httpError(http.StatusConflict, fmt.Sprintf("The group has %s. Stop all members before you delete it.", english.Plural(len(g.Members), "member", "")))
	}
	committed, err := groups.Committed(c.Context(), c.client, g)
	if err != nil {
		return nil, err
	}
	planned := &change{Title: "Delete group " + g.Group, Confirm: "Delete", Destroys: true, Warnings: []string{"If its consumers return, they start according to auto.offset.reset."}}
	planned.Undo = undoHint(c, "This restores its offsets: odradek undo --group "+quote.Shell(g.Group)+" --execute")
	for _, o := range committed.Sorted() {
		planned.Effects = append(planned.Effects, effect{What: fmt.Sprintf("%s, partition %d", o.Topic, o.Partition), Before: fmt.Sprintf("offset %d", o.At)})
	}
	planned.apply = func(c *call) error {
		responses, err := c.admin.DeleteGroups(c.Context(), g.Group)
		return cmp.Or(err, responses[g.Group].Err)
	}
	return planned, nil
}
