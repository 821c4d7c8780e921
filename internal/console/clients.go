package console

import (
	"net/http"
	"slices"
	"strings"

	"odradek/internal/admin/operate"
)

// clientList is a page of the brokers' clients.
type clientList struct {
	list[operate.ClientLoad]
	// Missing names the brokers whose clients are not listed, each with the reason.
	Missing string `json:"missing"`
}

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
	var page clientList
	if err != nil {
		if len(loads) == 0 {
			return nil, err
		}
		page.Missing = err.Error()
	}
	search := c.searched()
	page.list = paginate(c, slices.DeleteFunc(loads, func(l operate.ClientLoad) bool {
		return !strings.Contains(strings.ToLower(l.ClientID+"\n"+l.User+"\n"+l.Host), search)
	}), operate.ClientOrders)
	return page, nil
}
