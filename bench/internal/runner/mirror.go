//go:build linux

package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/bench/capacity"
	"odradek/bench/internal/jit"
)

var mirrorSuite = suite{
	title: "odradek mirror compared with MirrorMaker 2", rows: mirrorRows,
	defaults: map[string]string{"SIZES": "1000 100", "BYTES": "1000000000", "WARMUP": "10", "PORT": "24800"},
	method: []string{
		"Each round copies a topic of four partitions from a Kafka node to a new odradek node, and checks that it has every record once. " +
			"The first half of the records is the copier's warm-up. The rate and the copier's CPU time are measured from there to the last tenth.",
		"`odradek mirror` copies each record exactly once, at its offset in the source. Kafka's MirrorMaker 2 gives records new offsets, and copies them at least once " +
			"by default, or exactly once in transactions. It has the JVM settings of its start script, a task for each partition, and no heartbeats in the other direction.",
	},
}

const (
	mirroredPartitions = 4
	kafkaExactlyOnce   = kafka + "-exactly-once"
)

func mirrorRows(o *options) (rows []row) {
	for _, size := range o.numbers["SIZES"] {
		recordBytes, records := int(size), o.scaled(int(o.number("BYTES")/size))
		rows = append(rows, row{
			name: fmt.Sprint(recordBytes, "B"), sides: []string{odradek, kafka, kafkaExactlyOnce}, cluster: spec{nodes: 1, owner: kafka},
			prepare: func(r *run) {
				r.createTopics([]string{recordsTopic}, mirroredPartitions)
				r.toolFigure(`([0-9.]+) records/sec`, "ProducerPerformance", recordsTopic, records, "--record-size", strconv.Itoa(recordBytes), "--throughput", "-1")
			},
			measure: func(r *run) { r.measureMirror(recordBytes, records) },
		})
	}
	return rows
}

func (r *run) measureMirror(recordBytes, records int) {
	r.warmUpCalls(func() { r.requireRecords(recordBytes, records, 0) }) // the source
	target := r.as(odradek)
	defer target.discardCluster()
	target.startCluster(spec{nodes: 1, settings: []string{"auto.create.topics.enable=false"}})
	var log strings.Builder
	copier := r.copier(r.address(1, plainListener), target.address(1, plainListener))
	copier.Stdout, copier.Stderr = &log, &log
	r.must(copier.Start())
	defer func() {
		_ = copier.Process.Kill() // It never exits by itself.
		if _ = copier.Wait(); r.ctx.Err() != nil {
			fmt.Println("  the copier's last line:", lastLine(log.String()))
		}
	}()

	// tenths[i] is interpolated for when i tenths of the records were copied. With transactions, their
	// markers count too, which adds 0.3 %.
	var tenths []usage
	compilers, started := jit.Compilers{}, time.Now()
	for last, lastCopied, moved := (usage{at: started}), 0.0, started; len(tenths) <= 10; {
		r.sleep(100 * time.Millisecond)
		end, _ := target.offsets(latest) // The topic may not exist yet.
		now, copied := r.usageOf(compilers, copier.Process.Pid), 10*float64(end)/float64(records)
		for ; len(tenths) <= min(int(copied), 10) && copied > lastCopied; moved = now.at {
			tenths = append(tenths, last.towards(now, (float64(len(tenths))-lastCopied)/(copied-lastCopied)))
		}
		if last, lastCopied = now, copied; time.Since(moved) > 5*stallTime {
			r.failf("the copy stalled after %d of %d records", end, records)
		}
	}
	var windows []capacity.Window
	for i := range 5 {
		windows = append(windows, tenths[i+1].since(tenths[i], 1))
	}
	r.addWarmup(capacity.Judge(windows))
	measured := tenths[9].since(tenths[5], 0.4*float64(records*recordBytes))
	r.report("copy", "MiB/s", measured.Work/mib/measured.Seconds)
	r.report("CPU of the copier", "s/GiB", measured.CPU/(measured.Work/gib))
	r.report("start", "s", tenths[0].at.Sub(started).Seconds())
	r.report("CPU of the start", "s", tenths[0].cpu)
	r.report("whole copy with the start", "s", tenths[10].at.Sub(started).Seconds())
	target.requireRecords(recordBytes, records, 2*time.Second)
}

// towards interpolates between two readings.
func (u usage) towards(later usage, part float64) usage {
	d := later.since(u, 0)
	return usage{u.at.Add(seconds(part * d.Seconds)), u.cpu + part*d.CPU, u.compiler + part*d.Compiler, u.compilerWait + part*d.CompilerWait}
}

func (r *run) copier(source, target string) *exec.Cmd {
	if !r.side.isKafka() {
		return exec.Command(r.side.program, "mirror", "--from", source, "--to", target, "--topics", recordsTopic)
	}
	settings := []string{
		"clusters=source, target", "source.bootstrap.servers=" + source, "target.bootstrap.servers=" + target,
		"source->target.enabled=true", "source->target.topics=" + recordsTopic, "target->source.emit.heartbeats.enabled=false",
		"replication.policy.class=org.apache.kafka.connect.mirror.IdentityReplicationPolicy", fmt.Sprint("tasks.max=", mirroredPartitions),
		"target.exactly.once.source.support=" + map[bool]string{true: "enabled", false: "disabled"}[r.side.name == kafkaExactlyOnce],
	}
	for _, topic := range []string{"", "checkpoints.topic.", "heartbeats.topic.", "offset-syncs.topic.", "offset.storage.", "status.storage.", "config.storage."} {
		settings = append(settings, topic+"replication.factor=1")
	}
	file := filepath.Join(r.workDir, "mirrormaker.properties")
	r.must(os.WriteFile(file, []byte(strings.Join(settings, "\n")), 0o644))
	return exec.Command("java", "-Xms256M", "-Xmx2G", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20", "-XX:InitiatingHeapOccupancyPercent=35",
		"-XX:+ExplicitGCInvokesConcurrent", "-cp", r.kafkaClassPath(), "org.apache.kafka.connect.mirror.MirrorMaker", file)
}

// requireRecords reads the topic, and fails unless it has these records and gets no more for a while.
func (r *run) requireRecords(recordBytes, records int, quiet time.Duration) {
	consumer := r.newClient(kgo.ConsumeTopics(recordsTopic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	defer consumer.Close()
	var count, bytes int
	for before, wait := -1, stallTime; count > before; {
		if before = count; count >= records {
			wait = quiet
		}
		ctx, cancel := context.WithTimeout(r.ctx, wait)
		consumer.PollFetches(ctx).EachRecord(func(record *kgo.Record) { count, bytes = count+1, bytes+len(record.Value) })
		cancel()
	}
	if count != records || bytes != records*recordBytes {
		r.failf("%s has %d records with %d bytes, want %d with %d", r.cluster.side.name, count, bytes, records, records*recordBytes)
	}
}
