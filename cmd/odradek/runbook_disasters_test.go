package main

import (
	"fmt"
	"strings"

	"odradek/broker/protocol/admintest"
)

// disasters has a drill for each section of docs/recovery.md, by title.
var disasters = map[string]func(*drill){
	"A node was restored from a backup": func(d *drill) {
		d.shell("cp -a 1 backup")
		d.produce(100, 200)
		d.stop(3, 2, 1)
		d.shell("rm -r 1 && mv backup 1")
		d.start(2, 3)
		d.runBlock()
		d.symptom("declared restored", d.logOf(1))
		d.wantRecords(200)
	},

	"Segment files were deleted": func(d *drill) {
		d.produce(100, 200)
		d.stop(1)
		d.shell("rm 1/orders-0/00000000000000000000.*")
		d.runBlock()
		d.symptom("segment files are missing", d.logOf(1))
		d.symptom("-truncated", d.doctor)
		d.awaitInSync()
		d.odradek("", "elect-leaders", "--election-type", "preferred", "--topic", "orders", "--partition", "0")
		d.wantRecords(200)
	},

	"A partition has no leader": func(d *drill) {
		d.strandRecordsOnNode1()
		d.symptom("partition is offline", d.doctor)
		d.runBlock()
		d.up(1)
		d.wantRecords(100)

		// The only replica is lost with its node.
		createTopic(d.t, d.bootstrap(), admintest.AssignedTopic("audit", [][]int32{{3}}))
		d.stop(3)
		d.symptom("odradek reassign", d.doctor)
		d.runBlock()
		d.odradek("new\n", "produce", "--topic", "audit")

		// Its log can't be opened.
		d.up(3)
		d.stop(1)
		d.shell("rm 1/audit-0/partition.metadata 1/audit-0/*.crc") // all that names its topic
		d.up(1)
		d.symptom("a replica is offline", d.doctor)
		d.runBlock()
		d.odradek("again\n", "produce", "--topic", "audit")

		// Its node returns with an empty disk.
		d.stop(1)
		d.shell("rm -r 1")
		d.up(1)
		d.awaitInSync()
		d.symptom("no running replica is known to have all records", d.doctor)
		d.shell(offlineAdvice.FindStringSubmatch(d.doctor())[1] + " --bootstrap-server " + d.bootstrap())
		d.odradek("newer\n", "produce", "--topic", "audit")
	},

	"Records were set aside": func(d *drill) {
		d.strandRecordsOnNode1()
		d.odradek("", "elect-leaders", "--election-type", "unclean", "--topic", "orders", "--partition", "0")
		d.up(1)
		d.symptom("were truncated and set aside", d.doctor)
		d.runBlock()
		d.runBlock()
		if output := d.output.String(); !strings.Contains(output, "line 100") || !strings.Contains(output, "line 199") || strings.Contains(output, "line 99") {
			d.t.Errorf("the dump does not have exactly the truncated records:\n%s", output)
		}
		if findings := d.doctor(); strings.Contains(findings, "set aside") {
			d.t.Errorf("the deleted directory is still reported: got %q, want no %q", findings, "set aside")
		}
	},

	"A damaged segment": func(d *drill) {
		d.produce(100, 200)
		d.produce(200, 300)
		d.stop(1, 2, 3)
		damage := "printf XXXX | dd of=%d/orders-0/%020d.log bs=1 seek=70 conv=notrunc"
		d.shell(fmt.Sprintf(damage, 1, 0))
		for id := 1; id <= 3; id++ {
			d.shell(fmt.Sprintf(damage, id, 100))
		}
		d.up(1, 2, 3)
		d.symptom("segment is damaged", d.logOf(1))
		d.symptom("segment repaired", d.logOf(1))
		d.symptom("no replica has an intact copy", d.doctor)
		r := odradek(d.t, "", "consume", "--bootstrap-server", d.bootstrap(), "--topic", "orders", "--partition", "0", "--offset", "100", "--timeout-ms", "2000")
		if want := "orders-0: the next records can't be read"; r.code == 0 || !strings.Contains(r.stderr, want) {
			d.t.Errorf("consuming the damaged records: got %+v, want a failure with %q", r, want)
		}
		d.runBlock()
		d.runBlock()
		for id := 1; id <= 3; id++ {
			d.await(fmt.Sprintf("node %d has discarded the records", id), func() bool { return strings.Contains(d.log(id), "damaged records discarded") })
		}
		d.runBlock()
		d.wantRecords(100)
		if got := d.odradek("", "consume", "--topic", "orders", "--partition", "0", "--offset", "200", "--max-messages", "100"); got != numberedLines(200, 300) {
			d.t.Errorf("after the discarded range, the topic has\n%s\nwant the lines from 200 to 299", got)
		}
	},

	"The metadata log is damaged": func(d *drill) {
		createTopic(d.t, d.bootstrap(), admintest.AssignedTopic("alone", [][]int32{{1}}))
		d.odradek("kept\n", "produce", "--topic", "alone")
		d.stop(1)
		d.shell("printf XXXX | dd of=$(ls 1/__cluster_metadata/log/*.log) bs=1 seek=1500 conv=notrunc")
		d.start(1)
		d.symptom("the metadata log is damaged", d.logOf(1))
		d.stop(1)
		if plan := mustRun(d.t, "", "quorum", "recover", "--data", d.path("1")).stdout; !strings.Contains(plan, "after the damage") {
			d.t.Errorf("the plan of a recovery does not mention the damage:\n%s", plan)
		}
		d.runBlock()
		d.wantRecords(100)
		if got := d.odradek("", "consume", "--topic", "alone", "--from-beginning", "--max-messages", "1"); got != "kept\n" {
			d.t.Errorf("the topic with one replica has %q, want its record", got)
		}
	},

	"The quorum lost its majority": func(d *drill) {
		d.kill(2, 3)
		d.shell("rm -r 2 3")
		d.start(2)
		d.symptom("the metadata quorum has no majority", d.logOf(1))
		d.symptom("has no metadata, but nodes of an existing cluster are running", d.logOf(2))
		if findings := d.doctor(); !strings.Contains(findings, "2 of 3 voters are unreachable") {
			d.t.Errorf("doctor counts the voter on an empty disk: got %q, want %q", findings, "2 of 3 voters are unreachable")
		}
		d.runBlock()
		d.symptom("Nothing was changed", d.output.String)
		d.runBlock()
		d.up(3)
		d.await("both have their votes", func() bool { return strings.Count(d.odradek("", "quorum", "describe"), "voter") == 2 })
		d.runBlock()
		d.wantRecords(100)
	},

	"The controllers were restored from a backup": func(d *drill) {
		createTopic(d.t, d.bootstrap(), admintest.AssignedTopic("later", [][]int32{{1}}))
		d.odradek("deleted\n", "produce", "--topic", "later")
		d.shell("cp -a 2 backup2 && cp -a 3 backup3")
		deleteTopic(d.t, d.bootstrap(), "later")
		createTopic(d.t, d.bootstrap(), admintest.AssignedTopic("later", [][]int32{{1}}))
		d.odradek("kept\n", "produce", "--topic", "later")
		d.stop(1, 2, 3)
		// The restore is not declared, or the two would wait for node 1.
		d.shell("rm -r 2 3 && mv backup2 2 && mv backup3 3")
		d.up(2, 3)
		d.join(1)
		d.symptom("-stray", d.doctor)
		d.stop(2, 3)
		d.runBlock()
		d.join(2)
		d.join(3)
		d.wantRecords(100)
		if got := d.odradek("", "consume", "--topic", "later", "--from-beginning", "--max-messages", "1"); got != "kept\n" {
			d.t.Errorf("the later topic has %q, want its record", got)
		}
	},

	"A node was cloned or replaced": func(d *drill) {
		// The original moves out of the way, so that the copy is in the place that the commands name.
		d.stop(1)
		d.shell("mv 1 original && sed s,/1$,/original, 1.properties > 4.properties && mv 1.properties copy.properties")
		d.up(4)
		d.t.Cleanup(func() { d.kill(4) })
		d.shell("cp -a original 1 && cp copy.properties 1.properties")
		d.shell(fmt.Sprintf("echo listeners=PLAINTEXT://127.0.0.1:%d,CONTROLLER://127.0.0.1:%d >> 1.properties", d.port+20, d.port+21))
		d.start(1)
		d.symptom("another process holds this node's ID", d.logOf(1))
		d.stop(1, 4)
		d.shell("mv copy.properties 1.properties")
		d.runBlock()
		d.wantRecords(100)
	},

	"A copy for staging or a drill": func(d *drill) {
		d.stop(1, 2, 3)
		d.configure(20)
		d.runBlock()
		d.shell("for n in 2 3; do odradek quorum mark-copy --data $n --cluster-id staging --execute; done")
		d.start(2, 3)
		d.runBlock()
		d.wantRecords(100)
		d.runBlock()
		d.shell("grep -x cluster.id=staging 1/meta.properties")
	},

	"All addresses changed": func(d *drill) {
		d.stop(1, 2, 3)
		d.configure(20)
		d.start(2, 3)
		d.runBlock()
		d.symptom("a member of the metadata quorum has moved", func() string { return d.log(1) + d.log(2) + d.log(3) })
		d.wantRecords(100)
	},

	"The data directories changed": func(d *drill) {
		createTopic(d.t, d.bootstrap(), admintest.AssignedTopic("alone", [][]int32{{1}}))
		d.odradek("kept\n", "produce", "--topic", "alone")
		d.stop(1)
		d.shell("cp 1.properties unchanged && echo metadata.log.dir=$PWD/disk2 >> 1.properties")
		d.start(1)
		d.symptom("the metadata log is", d.logOf(1))
		d.stop(1)
		d.shell("mv unchanged 1.properties")
		d.runBlock()
		if got := d.odradek("", "consume", "--topic", "alone", "--from-beginning", "--max-messages", "1"); got != "kept\n" {
			d.t.Errorf("the topic with one replica has %q, want its record", got)
		}
	},
}

// strandRecordsOnNode1 stops node 1 after it has acknowledged the records from 100 to 199 alone. The
// only other replica is on node 2, so that node 3 can keep the quorum going meanwhile.
func (d *drill) strandRecordsOnNode1() {
	deleteTopic(d.t, d.bootstrap(), "orders")
	d.createOrders(1, 2)
	d.stop(2)
	d.produce(100, 200)
	d.stop(1)
	d.up(2)
}
