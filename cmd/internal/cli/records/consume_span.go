package records

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/cmd/internal/cli/cmdutil"
	"odradek/internal/admin/browse"
)

// spanOptions selects where `odradek consume` starts and stops.
type spanOptions struct {
	fromBeginning bool
	offset, until string
	last          int

	start, stop boundary
	bounded     bool // the command ends at stop
}

// boundary is a position in each partition.
type boundary struct {
	kind boundaryKind
	n    int64
}

type boundaryKind int

const (
	atEnd boundaryKind = iota
	atStart
	atOffset  // n is the offset
	atTime    // n is a Unix time in milliseconds
	beforeEnd // n is a number of records
)

func (o *spanOptions) addFlags(command *cobra.Command) {
	flags := command.Flags()
	flags.BoolVar(&o.fromBeginning, "from-beginning", false, "start at the earliest record instead of the end, unless the group has an offset")
	flags.StringVar(&o.offset, "offset", "", "where to start: earliest, latest, an offset, -N or @TIME (default latest, or earliest with --until or --last)")
	flags.StringVar(&o.until, "until", "", "where to stop: end, an offset or @TIME (default never)")
	flags.IntVar(&o.last, "last", 0, "print this many of the newest matching records of all partitions together, oldest first, and stop")
	command.MarkFlagsMutuallyExclusive("from-beginning", "offset")
}

// prepare parses the flags. reset is the value of auto.offset.reset.
func (o *spanOptions) prepare(command *cobra.Command, reset string) (err error) {
	if command.Flags().Changed("last") && o.last < 1 {
		return fmt.Errorf("--last must be at least 1, got %d", o.last)
	}
	hasUntil := command.Flags().Changed("until")
	o.bounded = hasUntil || o.last > 0
	switch reset = cmp.Or(strings.TrimSpace(reset), "latest"); {
	case o.offset != "":
		o.start, err = parseBoundary("offset", o.offset, "earliest, latest, an offset, -N or @TIME")
	case o.fromBeginning || o.bounded || reset == "earliest":
		o.start.kind = atStart
	case reset != "latest":
		err = fmt.Errorf("auto.offset.reset must be earliest or latest, got %q", reset)
	}
	if err != nil || !hasUntil {
		return err
	}
	const forms = "end, an offset or @TIME"
	switch o.stop, err = parseBoundary("until", o.until, forms); {
	case err != nil:
		return err
	case o.stop.kind == atStart || o.stop.kind == beforeEnd:
		return fmt.Errorf("--until must be %s, got %q", forms, o.until)
	case o.stop.kind == atTime && o.stop.n > time.Now().UnixMilli():
		return fmt.Errorf("--until %s is in the future (a time without a zone is in UTC); use --until end", o.until)
	case o.start.kind == atEnd, o.start.kind == o.stop.kind && o.start.n > o.stop.n:
		return errors.New("--offset must be before --until")
	}
	return nil
}

func parseBoundary(flag, text, forms string) (boundary, error) {
	switch word := strings.ToLower(text); {
	case word == "earliest":
		return boundary{kind: atStart}, nil
	case word == "latest", word == "end", word == "-0":
		return boundary{kind: atEnd}, nil
	case strings.HasPrefix(word, "@"):
		t, err := cmdutil.ParseTime(flag, text[1:])
		return boundary{atTime, max(t.UnixMilli(), 0)}, err
	}
	digits, negative := strings.CutPrefix(text, "-")
	n, err := strconv.ParseInt(digits, 10, 64)
	switch {
	case err != nil || n < 0:
		return boundary{}, fmt.Errorf("--%s must be %s, got %q", flag, forms, text)
	case negative:
		return boundary{beforeEnd, n}, nil
	}
	return boundary{atOffset, n}, nil
}

// clientOffset returns where the client starts in a partition for which it has no valid offset.
func (b boundary) clientOffset() kgo.Offset {
	switch from := kgo.NewOffset(); b.kind {
	case atEnd:
		return from.AtEnd()
	case atOffset:
		return from.At(b.n)
	case atTime:
		return from.AfterMilli(b.n)
	default:
		return from.AtStart()
	}
}

// offsets returns the boundary's offset within each of the ranges.
func (b boundary) offsets(ctx context.Context, topic *browse.Topic, within browse.Ranges) (map[int32]int64, error) {
	switch b.kind {
	case atTime:
		return topic.OffsetsAt(ctx, within, b.n)
	case beforeEnd:
		return tailOffsets(ctx, topic, within, b.n)
	}
	offsets := map[int32]int64{}
	for index, each := range within {
		switch b.kind {
		case atStart:
			offsets[index] = each.From
		case atEnd:
			offsets[index] = each.To
		default:
			offsets[index] = min(max(b.n, each.From), each.To)
		}
	}
	return offsets, nil
}

// ranges returns the selected part of each partition's log.
func (o *spanOptions) ranges(ctx context.Context, name string, topic *browse.Topic, logs browse.Ranges) (browse.Ranges, error) {
	ends, err := o.stop.offsets(ctx, topic, logs)
	if err != nil {
		return nil, err
	}
	selected := browse.Ranges{}
	for index, log := range logs {
		for _, b := range []boundary{o.start, o.stop} {
			if o.bounded && b.kind == atOffset && (b.n < log.From || b.n > log.To) {
				return nil, fmt.Errorf("%s-%d has no offset %d: it starts at %d and ends at %d", name, index, b.n, log.From, log.To)
			}
		}
		selected[index] = browse.Range{From: log.From, To: ends[index]}
	}
	starts, err := o.start.offsets(ctx, topic, selected)
	for index, start := range starts {
		selected[index] = browse.Range{From: start, To: ends[index]}
	}
	return selected, err
}
