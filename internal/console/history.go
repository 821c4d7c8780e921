package console

import (
	"slices"

	changelog "odradek/broker/protocol/changes"
)

// historyRow is a change with its values as text.
type historyRow struct {
	changelog.Change
	Title  string `json:"title"` // what was done, without the resource's name
	Values string `json:"values"`
}

// listHistory lists the administrative changes that the user may see, the latest first.
func listHistory(c *call) (any, error) {
	const itemsMax = 20
	query := changelog.Query{Name: c.input("name").trimmed(), Principal: c.input("user").trimmed()}
	for field, ms := range map[string]*int64{"since": &query.SinceMs, "until": &query.UntilMs} {
		var err error
		if *ms, err = c.input(field).timeMs(field); err != nil && !c.input(field).isEmpty() {
			return nil, err
		}
	}
	if kind := c.text("kind"); kind != "" {
		query.Kinds = []changelog.Kind{changelog.Kind(kind)}
	}
	history, err := changelog.Read(c.Context(), c.client, query)
	if err != nil {
		return nil, err
	}
	rows := make([]historyRow, len(history.Changes))
	for i, each := range history.Changes {
		rows[i] = historyRow{each, titleOf(each), each.Summary(itemsMax)}
		rows[i].Items = nil
	}
	return paginate(c, rows, nil), nil
}

// titleOf describes a change. One request adds, replaces and deletes a user's passwords, so only the
// values distinguish these.
func titleOf(c changelog.Change) string {
	switch {
	case c.Kind != changelog.User || len(c.Items) == 0:
		return string(c.Action) + " " + string(c.Kind)
	case !slices.ContainsFunc(c.Items, func(i changelog.Item) bool { return i.Old != nil }):
		return "create login of user"
	case !slices.ContainsFunc(c.Items, func(i changelog.Item) bool { return i.New != nil }):
		return "delete login of user"
	}
	return "change password of user"
}

// undoHint returns hint, or "" if the cluster does not support undo.
func undoHint(c *call, hint string) string {
	if _, err := changelog.Read(c.Context(), c.client, changelog.Query{Limit: 1}); changelog.IsUnsupported(err) {
		return ""
	}
	return hint
}
