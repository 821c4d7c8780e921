package console

import (
	"net/http"
	"slices"
	"strings"

	"odradek/internal/admin/operate"
)

func listClients(c *call) (any, error) {
	query := operate.ClientQuery{By: c.text("by"), Throttled: c.text("throttled") != ""}
	if err := query.Check(); err != nil {
		return nil, httpError(http.StatusBadRequest, err.Error())
	}
	var err error
	if query.Brokers, err = c.input("node").ids("node"); err != nil {
		return nil, err
	}
	loads, err := query.Run(c.Context(), c.client)
	if err != nil && len(loads) == 0 {
		return nil, err
	}
	search := c.searched()
	page := paginate(c, slices.DeleteFunc(loads, func(l operate.ClientLoad) bool {
		return !strings.Contains(strings.ToLower(l.ClientID+"\n"+l.User+"\n"+l.Host), search)
	}), operate.ClientOrders)
	page.Missing = missing("The clients of some nodes are missing.", err)
	return page, nil
}
