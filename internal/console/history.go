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
	query := changelog.Query{Name: c.text("name"), Principal: c.text("user"), SinceMs: c.number("since"), UntilMs: c.number("until")}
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
