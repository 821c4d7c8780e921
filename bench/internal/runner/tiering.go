//go:build linux

package main

import (
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"odradek/bench"
)

var tieringSuite = suite{
	title: "Tiered storage", rows: tieringRows,
	defaults: map[string]string{"PRODUCE_GIB": "2", "READ_GIB": "2", "GIB": "10", "SEGMENT_MIB": "128", "WARMUP": "20", "PORT": "24920"},
	method: []string{"The client, the brokers and the store share one machine and one disk. The store is a directory: `file://` for odradek, and `LocalTieredStorage` for Kafka. " +
		"Records have 1,000 bytes, batches 64 KiB, and topics one replica. Both brokers look for segments to upload and to delete every 500 ms."},
}

// tiered is the side on which odradek's topic has tiering, if the row compares that with none.
const tiered = "odradek-with-tiering"

var tieredConfigs = []string{"remote.storage.enable=true", "local.retention.bytes=1"}

func tieringRows(*options) (rows []row) {
	cluster := spec{nodes: 1, tiered: true, settings: []string{
		"remote.log.manager.task.interval.ms=500", "log.retention.check.interval.ms=500", "log.initial.task.delay.ms=0",
		"log.segment.delete.delay.ms=0", "auto.leader.rebalance.enable=false",
	}}
	for _, client := range []string{"records", "batches"} {
		rows = append(rows, row{name: "produce-" + client, sides: []string{odradek, tiered}, cluster: cluster, measure: func(r *run) { r.measureTieredProduce(client) },
			method: "The client \"" + client + "\" of `odradek bench` writes PRODUCE_GIB to one partition as fast as it can. The CPU time includes the uploads that finish meanwhile."})
	}
	for _, place := range []string{"memory", "disk"} {
		rows = append(rows, row{name: "read-" + place, sides: []string{odradek, kafka, bare}, cluster: cluster, fromDisk: place == "disk", prepare: prepareRead, measure: measureRead,
			method: "One client reads READ_GIB of a partition that is only in the store, with one fetch of 1 MiB at a time. The store's files are read from " + place + ". " +
				"odradek's cache holds 256 MiB. The bare process only reads odradek's segment objects."})
	}
	cluster.nodes, cluster.voters = 2, 1
	return append(rows, row{name: "replace", sides: []string{odradek, tiered}, cluster: cluster, cold: true, fromDisk: true, prepare: prepareReplace, measure: measureReplace,
		method: "The time of `odradek cluster replace` for a running node with four partitions: GIB in sealed segments, and a half-full active segment each. Its files are not in the page cache."})
}

func (r *run) segmentBytes() int { return max(r.scaled(int(r.number("SEGMENT_MIB"))*mib), mib) }

// storedSegments returns the segments in the store, and the size of those written since some time.
func (r *run) storedSegments(since time.Time) (names []string, bytes float64) {
	all, infos := filesBelow(r.storeDir())
	for i, name := range all {
		if strings.HasSuffix(name, ".log") && infos[i].ModTime().After(since) {
			names, bytes = append(names, name), bytes+float64(infos[i].Size())
		}
	}
	return names, bytes
}

func (r *run) measureTieredProduce(client string) {
	result := r.measureLoad(load{Workload: bench.Workload{
		Partitions: 1, RecordBytes: valueBytes, Client: client, BatchBytes: batchBytes, InFlight: 8, Read: "no", Records: int64(r.number("PRODUCE_GIB") * gib / valueBytes),
		TopicConfigs: map[string]string{"segment.bytes": strconv.Itoa(r.segmentBytes()), "remote.storage.enable": strconv.FormatBool(r.side.name == tiered)},
	}})
	_, uploaded := r.storedSegments(result.Began)
	r.reportMeasures(result)
	r.report("uploaded during the run", "%", 100*uploaded/float64(result.Produce.Bytes))
}

// fillTiered creates a topic with sealed segments of a total size, and a half-full one for each
// partition. With tiering, it waits until only those are local.
func (r *run) fillTiered(replicas [][]int32, gibibytes float64, tiering bool) {
	configs, partitions := []string{"segment.bytes=" + strconv.Itoa(r.segmentBytes())}, len(replicas)
	if tiering {
		configs = append(configs, tieredConfigs...)
	}
	r.createAssigned(recordsTopic, replicas, configs...)
	const storedBytes = valueBytes + 18
	r.fill(recordsTopic, partitions, valueBytes, batchBytes, int(gibibytes*gib*r.scale/float64(partitions)+float64(r.segmentBytes()/2))/storedBytes, 0)
	r.await("the upload", func() bool {
		end, endErr := r.offsets(latest)
		local, err := r.offsets(earliestLocal)
		return !tiering || endErr == nil && err == nil && end-local <= int64(partitions*r.segmentBytes()/valueBytes)
	})
}

func prepareRead(r *run) { r.fillTiered([][]int32{{1}}, r.number("READ_GIB"), true) }

func measureRead(r *run) {
	end, err := r.offsets(earliestLocal)
	r.must(err)
	usage, readAll := r.usage, func() float64 {
		bytes, err := read(r.address(1, plainListener), recordsTopic, end)
		r.must(err)
		return float64(bytes) / mib
	}
	if r.side.name == bare {
		usage, readAll = r.ownUsage, r.readStore
	}
	r.warmUp(readAll)
	if r.row.fromDisk {
		r.evict(r.storeDir(), 0)
	}
	before := usage()
	mebibytes := readAll()
	w := usage().since(before, mebibytes)
	r.report("read", "MiB/s", w.Work/w.Seconds)
	r.reportCPU("read", 1024*w.CPU/w.Work)
}

// readStore reads the store's segments in order, and returns their size in MiB.
func (r *run) readStore() float64 {
	names, bytes := r.storedSegments(time.Time{})
	buffer := make([]byte, fetchBytes)
	for _, name := range names {
		file, err := os.Open(name)
		r.must(err)
		for err == nil {
			_, err = file.Read(buffer)
		}
		if file.Close(); err != io.EOF {
			r.must(err)
		}
	}
	return bytes / mib
}

func prepareReplace(r *run) {
	r.fillTiered(slices.Repeat([][]int32{{2}}, 4), r.number("GIB"), r.side.name == tiered)
}

// measureReplace replaces the newest node with another one.
func measureReplace(r *run) {
	bounds := func() (offsets [2]int64) {
		for i, list := range []listOffsets{earliest, latest} {
			r.retry(func() (err error) {
				offsets[i], err = r.offsets(list)
				return err
			})
		}
		return offsets
	}
	before, old := bounds(), r.lastNode()
	r.launch(old + 1)
	r.connect()
	r.evict(r.file(old, "data"), 0)
	r.report("replace", "s", timed(func() {
		r.command(r.side.program, "cluster", "replace", strconv.Itoa(old), strconv.Itoa(old+1), "--bootstrap-server", r.address(1, plainListener), "--yes")
	}))
	_, copied := r.logFiles(old+1, recordsTopic, "")
	r.report("copied", "MiB", copied)
	r.stop(old, syscall.SIGKILL)
	r.must(os.RemoveAll(r.file(old, "data")))
	if after := bounds(); after != before {
		r.failf("the replacement has changed the topic's offsets from %v to %v", before, after)
	}
}
