package console

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
)

// quotaRow holds the limits of a user, a client ID, a combination of both, or an IP address.
type quotaRow struct {
	For    []entity           `json:"for"`
	Limits map[string]float64 `json:"limits"`
}

// entity is one component of a quota's target. A nil Name selects the default for its type.
type entity struct {
	Type string  `json:"type"` // user, client-id or ip
	Name *string `json:"name"`
}

func (q quotaRow) name() string {
	var parts []string
	for _, e := range q.For {
		if e.Name == nil {
			parts = append(parts, "every "+e.Type+" without a quota of its own")
		} else {
			parts = append(parts, e.Type+" "+*e.Name)
		}
	}
	return strings.Join(parts, ", ")
}

func (c *call) quotas() ([]quotaRow, error) {
	resp, err := c.admin.DescribeClientQuotas(c.Context(), false, nil)
	if err != nil {
		return nil, err
	}
	rows := []quotaRow{}
	for _, each := range resp {
		row := quotaRow{Limits: map[string]float64{}}
		for _, e := range each.Entity {
			row.For = append(row.For, entity{e.Type, e.Name})
		}
		slices.SortFunc(row.For, func(a, b entity) int { return strings.Compare(b.Type, a.Type) })
		for _, value := range each.Values {
			row.Limits[value.Key] = value.Value
		}
		rows = append(rows, row)
	}
	slices.SortFunc(rows, func(a, b quotaRow) int { return strings.Compare(a.name(), b.name()) })
	return rows, nil
}

func listQuotas(c *call) (any, error) {
	rows, err := c.quotas()
	if err != nil {
		return nil, err
	}
	search := c.searched()
	return paginate(c, slices.DeleteFunc(rows, func(q quotaRow) bool { return !strings.Contains(strings.ToLower(q.name()), search) }), nil), nil
}

// setQuota sets quota limits, and removes those whose field is empty.
func setQuota(c *call) (*change, error) {
	params, err := decodeParams[struct {
		For    []entity
		Limits map[string]input
	}](c)
	if err != nil {
		return nil, err
	}
	if len(params.For) == 0 || len(params.Limits) == 0 {
		return nil, httpError(http.StatusBadRequest, "Choose a user, client ID or IP address, and change at least one limit.")
	}
	rows, err := c.quotas()
	if err != nil {
		return nil, err
	}
	target := quotaRow{For: params.For}
	slices.SortFunc(target.For, func(a, b entity) int { return strings.Compare(b.Type, a.Type) })
	current := map[string]float64{}
	for _, row := range rows {
		if row.name() == target.name() {
			current = row.Limits
		}
	}
	planned, entry := &change{Title: "Change the quota of " + target.name(), Confirm: "Change"}, kadm.AlterClientQuotaEntry{}
	for _, e := range target.For {
		entry.Entity = append(entry.Entity, kadm.ClientQuotaEntityComponent{Type: e.Type, Name: e.Name})
	}
	text := func(n float64) string { return strconv.FormatFloat(n, 'f', -1, 64) }
	for _, key := range slices.Sorted(maps.Keys(params.Limits)) {
		value, each := params.Limits[key], effect{What: key}
		if before, set := current[key]; set {
			each.Before = text(before)
		}
		op := kadm.AlterClientQuotaOp{Key: key, Remove: value.isEmpty()}
		if !op.Remove {
			if op.Value, err = strconv.ParseFloat(value.trimmed(), 64); err != nil || !(op.Value > 0) {
				return nil, fieldError(key, "Enter a positive number without a unit, not %.40q.", value)
			}
			each.After = text(op.Value)
		}
		entry.Ops, planned.Effects = append(entry.Ops, op), append(planned.Effects, each)
	}
	change := func(responses kadm.AlteredClientQuotas, err error) error {
		if err != nil {
			return err
		}
		if len(responses) != 1 {
			return fmt.Errorf("the response has %d quota entries, expected 1", len(responses))
		}
		return brokerError(responses[0].Err, responses[0].ErrMessage)
	}
	if err := change(c.admin.ValidateAlterClientQuotas(c.Context(), []kadm.AlterClientQuotaEntry{entry})); err != nil {
		return nil, err
	}
	planned.apply = func(c *call) error {
		return change(c.admin.AlterClientQuotas(c.Context(), []kadm.AlterClientQuotaEntry{entry}))
	}
	return planned, nil
}
