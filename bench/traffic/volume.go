package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"odradek/reports"
)

// volumeSize is the amount of data on a node.
type volumeSize struct {
	gigabytes  float64
	partitions int32
}

var volumeSizes = []volumeSize{{2, 8}, {2, 1000}, {20, 8}, {20, 1000}}

func (s volumeSize) String() string { return fmt.Sprintf("%g GB in %d", s.gigabytes, s.partitions) }

// volumeResult is the saved measurement of one side at one size.
type volumeResult struct {
	Origin  origin   `json:"origin"`
	Figures []figure `json:"figures"`
}

type figure struct {
	Name  string  `json:"name"`
	Value float64 `json:"value"`
}

// compareVolumes measures each selected side at each size, unless it has a saved result, and writes
// the report of all results.
func (o *options) compareVolumes(ctx context.Context) error {
	programs := map[string]string{odradek: o.program, kafka: filepath.Join(o.peer, "kafka-cluster"), baseline: o.baseline}
	report := reports.Measurement{Title: "Large logs on slow volumes", Commands: []string{o.command}}
	var failures error
	for _, side := range allSides {
		var sizes []volumeSize
		var all []volumeResult
		for _, size := range volumeSizes {
			size.gigabytes *= o.scale
			name := filepath.Join(o.keep, fmt.Sprintf("volume-%s-%g-%d.json", side, size.gigabytes, size.partitions))
			r, err := loadVolumeResult(name)
			selected := programs[side] != "" && (o.sides == nil || slices.Contains(o.sides, side)) && ctx.Err() == nil
			if selected && (r.Figures == nil || slices.Contains(o.again, side)) {
				fmt.Printf("%s, %s partitions\n", side, size)
				r, err = o.measureVolume(ctx, programs[side], size, name)
			}
			if err != nil {
				failures = errors.Join(failures, fmt.Errorf("%s, %s partitions: %w", side, size, err))
			} else if r.Figures != nil {
				sizes, all = append(sizes, size), append(all, r)
			}
		}
		if len(all) > 0 {
			report.Sections = append(report.Sections, volumeSection(side, sizes, all))
		}
	}
	report.Sections = append(report.Sections, reports.Section{Name: "Method", Words: volumeMethod})
	text := markdown(report, "")
	fmt.Printf("\n%s\nreport: %s\n", text, o.reportFile(".md"))
	return errors.Join(failures, os.WriteFile(o.reportFile(".md"), []byte(text), 0o644))
}

func loadVolumeResult(name string) (r volumeResult, err error) {
	content, err := os.ReadFile(name)
	if errors.Is(err, fs.ErrNotExist) {
		return r, nil
	} else if err != nil {
		return r, err
	}
	err = json.Unmarshal(content, &r)
	return r, err
}

// measureVolume measures a new cluster, and saves the result in a file.
func (o *options) measureVolume(ctx context.Context, program string, size volumeSize, name string) (r volumeResult, err error) {
	settings := append(directListeners(o.port), "auto.leader.rebalance.enable=false", "log.cleaner.backoff.ms=1000")
	err = o.withCluster(program, o.port, settings, func(c *cluster) error {
		v := &volume{cluster: c, size: size}
		err := v.measure(ctx)
		r = volumeResult{c.origin, v.figures}
		return err
	})
	if err != nil {
		return r, err
	}
	content, _ := json.Marshal(r) // all figures are finite
	return r, os.WriteFile(name, content, 0o644)
}

func volumeSection(side string, sizes []volumeSize, all []volumeResult) reports.Section {
	table := newTable(1, "data and partitions per node")
	for _, size := range sizes {
		table.Columns = append(table.Columns, reports.Column{Name: size.String(), Number: true})
	}
	for _, first := range all[0].Figures {
		row := []string{first.Name}
		for _, r := range all {
			text := ""
			if i := slices.IndexFunc(r.Figures, func(f figure) bool { return f.Name == first.Name }); i >= 0 {
				text = number(r.Figures[i].Value)
			}
			row = append(row, text)
		}
		table.Rows = append(table.Rows, row)
	}
	var origins []string
	for _, r := range all {
		origins = append(origins, r.Origin.String())
	}
	return reports.Section{Name: side, Words: slices.Compact(origins), Tables: []reports.Table{table}}
}

var volumeMethod = []string{
	"Each figure is a single run on three nodes, two of which hold the data, in batches of 16 KB. Before each row, their logs are evicted from the page cache. " +
		"Each node then reads at most 125 MB/s and 3,000 times a second. Writes are not limited.",
	"A start lasts from launching the process until all of its replicas are in sync. The node was killed immediately after the last write. " +
		"For a power loss, it gets up to 500 MB more, and starts with a new boot ID; no unsynced record is actually lost.",
	"A wait is the longest latency of a producer that writes 50 records a second with `acks=all` to another topic, which has a leader and two followers on each node. " +
		"Four elections move all leaders of the large topic while a producer writes to it with `acks=1`. " +
		"For the new replica, that topic is reduced to one replica and compacted, and its node is restarted; the first 20 seconds of the copy are observed. " +
		"Retention deletes the records of a third topic with 100 partitions, while strace delays each fsync of one follower by 100 ms.",
}
