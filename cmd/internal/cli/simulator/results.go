package simulator

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"reflect"
	"slices"

	"github.com/spf13/cobra"

	"odradek/broker/base/textfile"
	"odradek/linearizability/verdict"
	"odradek/sim"
	"odradek/sim/campaign"
)

// resultsFile stores a campaign's outcomes, so that the campaign can be resumed and merged with
// others.
type resultsFile struct {
	file  *os.File
	known []campaign.Record
	err   error // the first write error
}

// openResults opens or creates the file of --results. It rejects a file from a campaign with a
// different guest, length or app.
func (o *simOptions) openResults() (*resultsFile, error) {
	if o.resultsFile == "" {
		return &resultsFile{}, nil
	}
	header, err := o.resultsHeader()
	if err != nil {
		return nil, err
	}
	file, err := os.OpenFile(o.resultsFile, os.O_CREATE|os.O_RDWR, 0o644)
	if err != nil {
		return nil, err
	}
	r := &resultsFile{file: file}
	before, known, intactBytes, err := campaign.ReadResults(file)
	switch {
	case err == nil && intactBytes == 0:
		r.write(header)
	case err == nil && before != header:
		err = fmt.Errorf("the file belongs to another campaign: guest %s, %s, standard %t, app %q, migration %t, tiered %t; this one has guest %s, %s, standard %t, app %q, migration %t, tiered %t",
			before.Guest, before.For, before.Standard, before.App, before.Migration, before.Tiered, header.Guest, header.For, header.Standard, header.App, header.Migration, header.Tiered)
	case err == nil:
		err = r.resume(known, intactBytes)
	}
	if err = errors.Join(err, r.err); err != nil {
		return nil, errors.Join(fmt.Errorf("%s: %w", o.resultsFile, err), file.Close())
	}
	return r, nil
}

// resume keeps the stored records, except a last one that marks an interrupt: its seed has not run.
func (r *resultsFile) resume(stored []campaign.Record, intactBytes int64) error {
	r.known = stored
	if last := len(stored) - 1; last >= 0 && slices.Contains(stored[last].Open, errInterrupted.Error()) {
		text := make([]byte, intactBytes)
		if _, err := r.file.ReadAt(text, 0); err != nil {
			return err
		}
		r.known, intactBytes = stored[:last], int64(bytes.LastIndexByte(text, '{'))
	}
	return r.resumeAt(intactBytes)
}

// markInterrupt writes a record without a verdict for the first seed that has not run, if there is
// one, so that the file of an interrupted campaign does not consist of passes.
func (r *resultsFile) markInterrupt(c *sim.Campaign, ran map[uint64]bool) {
	for seed := c.First; seed >= c.First && seed <= c.Last; seed++ {
		if hasSeed(c, seed) && !ran[seed] {
			r.write(campaign.RecordOf(seed, nil, errInterrupted))
			return
		}
	}
}

// hasSeed reports whether a seed is in a campaign's range and shard.
func hasSeed(c *sim.Campaign, seed uint64) bool {
	return seed >= c.First && seed <= c.Last && (seed-c.First)%max(c.Shard.Of, 1) == c.Shard.Index
}

// resumeAt truncates the file to its complete lines, and positions it for appending the next one.
func (r *resultsFile) resumeAt(intactBytes int64) error {
	if err := r.file.Truncate(intactBytes); err != nil {
		return err
	}
	if _, err := r.file.Seek(intactBytes, io.SeekStart); err != nil {
		return err
	}
	last := make([]byte, 1)
	if _, err := r.file.ReadAt(last, intactBytes-1); err != nil || last[0] == '\n' {
		return err
	}
	_, err := r.file.Write([]byte("\n"))
	return err
}

// resultsHeader returns the parameters that all outcomes of the campaign share.
func (o *simOptions) resultsHeader() (header campaign.ResultsHeader, err error) {
	header = campaign.ResultsHeader{Version: campaign.ResultsVersion, For: o.length.String(), Standard: o.standard, Migration: o.migration, Tiered: o.tiered}
	if o.app.file != nil {
		parts := []any{o.app.file.App, o.app.spec}
		if !reflect.ValueOf(o.app.file.External).IsZero() { // results of earlier releases stay valid
			parts = append(parts, o.app.file.External)
		}
		settings, err := json.Marshal(parts)
		if err != nil {
			return header, err
		}
		header.App = fmt.Sprintf("%s, build %s, settings %.8x", o.app.source, o.app.file.Checksum, sha256.Sum256(settings))
	}
	header.Guest, err = o.guestChecksum()
	return header, err
}

// guestChecksum identifies the build of the guest.
func (o *simOptions) guestChecksum() (string, error) {
	wasm, err := sim.Guest(context.Background(), o.guestFile, io.Discard)
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("%x", sha256.Sum256(wasm))[:16], nil
}

func (r *resultsFile) write(line any) {
	if r.file == nil || r.err != nil {
		return
	}
	_, r.err = r.file.Write(campaign.AppendResult(nil, line))
}

func (r *resultsFile) close() error {
	if r.file == nil {
		return nil
	}
	return errors.Join(r.err, r.file.Close())
}

// merge combines results files and prints their summary.
func (o *simOptions) merge(command *cobra.Command) error {
	var all []campaign.Record
	var first campaign.ResultsHeader
	for i, name := range o.mergeFiles {
		file, err := textfile.Open(name)
		if err != nil {
			return err
		}
		header, records, _, err := campaign.ReadResults(file)
		if err = errors.Join(err, file.Close()); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		if header.Version == 0 {
			return fmt.Errorf("%s has no results", name)
		}
		if i == 0 {
			first = header
		}
		if header != first {
			return fmt.Errorf("%s belongs to another campaign than %s: %+v, %+v", name, o.mergeFiles[0], header, first)
		}
		all = append(all, records...)
	}
	o.mergesApp, o.mergesChaos = first.App != "", first.Guest == noGuest
	if o.view == summaryView && o.mergesApp {
		return errAppSummary
	}
	if o.mergesChaos { // Real runs of a seed may differ. The first record counts, so it must be the worst.
		rank := map[verdict.Verdict]int{verdict.Fail: -1, verdict.Pass: 1}
		slices.SortStableFunc(all, func(a, b campaign.Record) int { return rank[a.Verdict] - rank[b.Verdict] })
	}
	return o.summarizeMerged(command.OutOrStdout(), all, false)
}

// summarizeMerged prints the summary of outcomes from several machines. See summarize for
// inconclusive.
func (o *simOptions) summarizeMerged(out io.Writer, all []campaign.Record, inconclusive bool) error {
	tally, different := campaign.Merge(all)
	for _, r := range all {
		o.junit.addStored(r)
	}
	for _, seed := range different {
		fmt.Fprintf(out, "seed=%d gave different hashes in different runs\n", seed)
		o.junit.addDifferent(seed, "different hashes in different runs")
	}
	return o.summarize(out, tally, inconclusive || len(different) > 0)
}
