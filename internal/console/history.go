package console

import changelog "odradek/broker/protocol/changes"

// historyRow is a change with its values as text.
type historyRow struct {
	changelog.Change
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
		rows[i] = historyRow{each, each.Summary(itemsMax)}
		rows[i].Items = nil
	}
	return paginate(c, rows, nil), nil
}

// undoHint returns hint, or "" if the cluster does not support undo.
func undoHint(c *call, hint string) string {
	if _, err := changelog.Read(c.Context(), c.client, changelog.Query{Limit: 1}); changelog.IsUnsupported(err) {
		return ""
	}
	return hint
}
