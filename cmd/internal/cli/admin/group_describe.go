package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"odradek/broker/base/quote"
	"odradek/cmd/internal/cli/cmdutil"
	"odradek/cmd/internal/cli/remote"
	"odradek/internal/admin/groups"
)

// describedGroup is an alias that lets groupView embed groups.Group under another name. An embedded
// field named Group would hide the group ID, whose field is also named Group.
type describedGroup = groups.Group

// groupView is the output of --describe for one group.
type groupView struct {
	describedGroup
	Partitions []groups.Row
	Blocked    []string `json:",omitempty"`
}

// show describes the groups. The JSON output is an object for a single --group, and a list
// otherwise. With --all-groups, a group that can't be described does not hide the others.
func (o groupOptions) show(ctx context.Context, client *kgo.Client, out io.Writer) error {
	all, errs := make([]groupView, len(o.groups)), make([]error, len(o.groups))
	var describing errgroup.Group
	describing.SetLimit(groups.DescribesMax)
	for i, id := range o.groups {
		describing.Go(func() error {
			view := &all[i]
			if view.describedGroup, errs[i] = groups.Describe(ctx, client, id); errs[i] == nil && !o.members && !o.states.isSet {
				view.Partitions, errs[i] = groups.UnmeasuredRows(ctx, client, view.describedGroup)
			}
			return nil
		})
	}
	_ = describing.Wait() // The errors are in errs.
	views := []groupView{}
	var rows [][]groups.Row
	var failed []error
	for i, err := range errs {
		switch {
		case err == nil:
			views, rows = append(views, all[i]), append(rows, all[i].Partitions)
		case !o.allGroups || remote.IsTransient(err) || ctx.Err() != nil:
			return err
		default:
			failed = append(failed, errors.New(err.Error())) // a retrier would unwrap it, and lose the name
		}
	}
	if !o.members && !o.states.isSet {
		if err := groups.Measure(ctx, client, rows...); err != nil {
			return err
		}
		for i := range views {
			view := &views[i]
			view.Blocked = groups.Blockages(ctx, client, view.describedGroup, view.Partitions)
			sortByLag(view.Partitions, o.sort, func(r groups.Row) []groups.Row { return []groups.Row{r} })
		}
	}
	sortByLag(views, o.sort, func(g groupView) []groups.Row { return g.Partitions })
	return errors.Join(o.write(out, views), errors.Join(failed...))
}

func (o groupOptions) write(out io.Writer, views []groupView) error {
	if o.output != "json" {
		return o.print(out, views)
	}
	switch {
	case o.members && len(o.groups) == 1 && !o.allGroups:
		return json.NewEncoder(out).Encode(append([]groups.Member{}, views[0].Members...))
	case len(o.groups) == 1 && !o.allGroups:
		return json.NewEncoder(out).Encode(views[0])
	}
	return json.NewEncoder(out).Encode(views)
}

func (o groupOptions) print(out io.Writer, views []groupView) error {
	for i, g := range views {
		if i > 0 {
			fmt.Fprintln(out)
		}
		var err error
		switch {
		case o.members:
			err = o.printMembers(out, g)
		case o.states.isSet:
			err = o.printState(out, g)
		default:
			err = o.printOffsets(out, g)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (o groupOptions) printOffsets(out io.Writer, g groupView) error {
	if len(g.Members) == 0 {
		fmt.Fprintf(out, "Consumer group '%s' has no active members.\n", quote.Line(g.Group))
	}
	for _, reason := range g.Blocked {
		fmt.Fprintln(out, quote.Line(reason))
	}
	columns := []string{"GROUP", "TOPIC", "PARTITION", "CURRENT-OFFSET", "LOG-END-OFFSET", "LAG", "CONSUMER-ID", "HOST", "CLIENT-ID", "TIME-LAG"}
	if o.verbose {
		columns = slices.Insert(columns, 3, "LEADER-EPOCH")
	}
	rows := cmdutil.NewTable(out, columns...)
	for _, r := range g.Partitions {
		cells := []any{g.Group, r.Topic, r.Partition, r.Current, r.End, r.Lag, r.MemberID, r.ClientHost, r.ClientID, timeLagText(r.LagMs)}
		if o.verbose {
			cells = slices.Insert(cells, 3, any(r.LeaderEpoch))
		}
		rows.Row(cells...)
	}
	return rows.Flush()
}

func (o groupOptions) printState(out io.Writer, g groupView) error {
	columns := []string{"GROUP", "COORDINATOR (ID)", "ASSIGNMENT-STRATEGY", "STATE", "#MEMBERS", "TYPE"}
	cells := []any{g.Group, g.Coordinator, g.Assignor, g.State, len(g.Members), g.Type}
	if o.verbose {
		columns, cells = slices.Insert(columns, 4, "GROUP-EPOCH", "TARGET-ASSIGNMENT-EPOCH"), slices.Insert(cells, 4, any(g.Epoch), any(g.AssignmentEpoch))
	}
	rows := cmdutil.NewTable(out, columns...)
	rows.Row(cells...)
	return rows.Flush()
}

func (o groupOptions) printMembers(out io.Writer, g groupView) error {
	columns := []string{"GROUP", "CONSUMER-ID", "HOST", "CLIENT-ID", "#PARTITIONS"}
	static := slices.ContainsFunc(g.Members, func(m groups.Member) bool { return m.InstanceID != "" })
	if static {
		columns = slices.Insert(columns, 2, "GROUP-INSTANCE-ID")
	}
	if o.verbose {
		columns = append(columns, "CURRENT-EPOCH", "CURRENT-ASSIGNMENT", "TARGET-EPOCH", "TARGET-ASSIGNMENT")
	}
	rows := cmdutil.NewTable(out, columns...)
	for _, m := range g.Members {
		n := 0
		m.Partitions.Each(func(string, int32) { n++ })
		cells := []any{g.Group, m.ID, m.Host, m.ClientID, n}
		if static {
			cells = slices.Insert(cells, 2, any(m.InstanceID))
		}
		if o.verbose {
			cells = append(cells, m.Epoch, partitionsText(m.Partitions), g.AssignmentEpoch, partitionsText(m.Target))
		}
		rows.Row(cells...)
	}
	return rows.Flush()
}

// partitionsText writes partitions as T:0,1;U:0.
func partitionsText(set kadm.TopicsSet) string {
	var topics []string
	for _, topic := range set.Sorted() {
		topics = append(topics, topic.Topic+":"+cmdutil.JoinIDs(topic.Partitions))
	}
	return strings.Join(topics, ";")
}
