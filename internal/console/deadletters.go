package console

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"

	"github.com/dustin/go-humanize/english"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/internal/admin/browse"
	"odradek/internal/admin/deadletters"
	"odradek/internal/admin/serde"
)

// receiptsMax limits the memory with which a request recognizes letters that were already sent.
const receiptsMax = 500_000

// withLetters calls use with all letters of a topic, while it holds the largeRequests semaphore.
func (c *call) withLetters(topic string, use func(*deadletters.Queue) error) error {
	release, ok := largeRequests.Acquire(c.Context(), c.slotUser(), 1)
	if !ok {
		return errBusy
	}
	defer release()
	q, err := deadletters.Open(c.Context(), c.client, topic)
	if err != nil {
		return err
	}
	q.ReceiptsMax, q.LettersAhead, q.BytesAhead = receiptsMax, pageRowsMax+1, 4<<20
	return use(q)
}

type letterPage struct {
	Rows    []deadletters.Row  `json:"rows"`
	Next    *deadletters.Place `json:"next,omitempty"` // where the next page starts
	Warning string             `json:"warning,omitempty"`
}

// listLetters returns the dead letters from a partition and offset onward.
func listLetters(c *call) (any, error) {
	page, view, errFull := letterPage{Rows: []deadletters.Row{}}, c.view(lineMax, false, serde.Readable), errors.New("the page is full")
	err := c.withLetters(c.text("topic"), func(q *deadletters.Queue) (err error) {
		if q.WithSent = c.text("sent") != ""; !c.input("search").isEmpty() {
			if q.Matches, err = (browse.Filter{Text: c.input("search").trimmed()}).Matcher(view); err != nil {
				return httpError(http.StatusBadRequest, err.Error())
			}
		}
		first := c.number("partition")
		for index, each := range q.Ranges {
			if int64(index) < first {
				delete(q.Ranges, index)
			} else if int64(index) == first {
				q.Ranges[index] = browse.Range{From: max(each.From, c.number("offset")), To: each.To}
			}
		}
		err = q.Each(c.Context(), func(l deadletters.Letter, r *kgo.Record) error {
			if len(page.Rows) == pageRowsMax {
				page.Next = &l.Place
				return errFull
			}
			page.Rows = append(page.Rows, l.Row(view, r))
			return nil
		})
		page.Warning = q.Warning()
		return err
	})
	if errors.Is(err, errFull) {
		err = nil
	}
	return page, err
}

func sendLetters(c *call) (*change, error) {
	params, err := decodeParams[struct {
		Topic   string
		Letters []deadletters.Place
	}](c)
	if err != nil {
		return nil, err
	}
	if len(params.Letters) > pageRowsMax {
		return nil, httpError(http.StatusBadRequest, fmt.Sprintf("The console sends up to %d letters at a time. Use odradek dead-letters.", pageRowsMax))
	}
	var plan deadletters.Plan
	var ready []deadletters.Place
	var notes []effect
	err = c.withLetters(params.Topic, func(q *deadletters.Queue) (err error) {
		if err := q.Only(params.Letters); err != nil {
			return httpError(http.StatusNotFound, "The "+err.Error()+".")
		}
		q.WithSent = true
		plan, err = q.Plan(c.Context(), func(l deadletters.Letter, _ *kgo.Record) {
			if l.State == deadletters.Ready {
				ready = append(ready, l.Place)
			} else {
				l.Note = "left out: " + cmp.Or(l.Note, string(l.State))
			}
			if l.Note != "" {
				notes = append(notes, effect{What: "Letter " + l.Place.String(), After: l.Note})
			}
		})
		if q.Warning() != "" {
			return httpError(http.StatusForbidden, q.Warning())
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	if len(ready) == 0 {
		return nil, httpError(http.StatusConflict, "None of these letters is ready to be sent back.")
	}
	var effects []effect
	for _, topic := range slices.Sorted(maps.Keys(plan.Topics)) {
		effects = append(effects, effect{What: "To topic " + topic, After: english.Plural(plan.Topics[topic], "record", "") + plan.UnverifiedText(topic)})
	}
	return &change{
		Title: fmt.Sprintf("Send back %s of topic %s", english.Plural(len(ready), "dead letter", ""), params.Topic), Confirm: "Send back",
		Effects: append(effects, notes...), Warnings: plan.Warnings,
		apply: func(c *call) error { return c.sendBack(params.Topic, ready) },
	}, nil
}

func (c *call) sendBack(topic string, letters []deadletters.Place) error {
	return c.withLetters(topic, func(q *deadletters.Queue) error {
		if err := q.Only(letters); err != nil {
			return err
		}
		sent, err := q.Send(c.Context(), retryTimeout)
		if err != nil || sent < len(letters) {
			return httpError(http.StatusConflict, fmt.Sprintf("Sent %d of %d; preview again to continue: %v", sent, len(letters), cmp.Or(err, errors.New("the others are no longer ready"))))
		}
		return nil
	})
}
