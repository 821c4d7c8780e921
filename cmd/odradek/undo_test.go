package main

import (
	"fmt"
	"hash/crc32"
	"hash/fnv"
	"log/slog"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
	"odradek/broker/config"
)

func TestUndoCommand(t *testing.T) {
	var log lockedBuffer
	c := brokertest.Start(t, brokertest.Logger(slog.New(slog.NewTextHandler(&log, nil))))
	runSteps(t, c, []step{
		{line: "topic --create --topic t --config retention.ms=-1"},
		{line: "config --alter --topic t --add-config segment.ms=9000000"},
		{line: "config --alter --topic t --add-config segment.ms=8000000"},
		{line: "changes 3", want: "by User:ANONYMOUS from 127.0.0.1 … segment.ms: 9000000 -> 8000000"},
		{line: "undo 2 --execute", want: "--force", fails: true},
		{line: "undo 2 --execute --force", want: "8000000 -> (none) … has changed since … Done"},
		{line: "undo 2 --execute", want: "already apply"},
		{line: "undo 1", want: "can't be undone", fails: true},

		{line: "produce --topic t", input: numberedLines(0, 10)},
		{line: "consume --topic t --group g --from-beginning --max-messages 3"},
		{line: "group --reset-offsets --group g --topic t --to-latest --execute"},
		{line: "changes --group g", want: "t-0: 3 -> 10"},
		{line: "undo --group g --execute", want: "Set t-0: 10 -> 3"},
		{line: "changes --group g", want: "t-0: 10 -> 3"},
		{line: "undo --group g --execute", want: "--force", fails: true},
		{line: "group --delete --group g"},
		{line: "changes --group g", want: "t-0: 3 -> (none)"},
		{line: "undo --group g --execute", want: "Set t-0: (none) -> 3"},
		{line: "topic --create --topic unread"},
		{line: "group --reset-offsets --group g --topic t --topic unread --to-latest --execute"},
		{line: "changes --group g", want: "unread-0: (none) -> 0"},
		{line: "undo --group g --execute", want: "Set unread-0: 0 -> (none)"},
		{line: "changes --group g", want: "unread-0: 0 -> (none)"},
		{line: "undo --group g --execute", want: "--force", fails: true},

		{line: "topic --delete --topic 't|u'", want: "Deleted topic t."},
		{line: "topic --create --topic t"},
		{line: "undo --topic t", want: "as t-restored … Nothing was changed"},
		{line: "undo --topic t --execute", want: "Done"},
		{line: "group --describe --group g", want: "t-restored  0          3 "},
		{line: "config --describe --topic t-restored", want: "retention.ms=-1"},
		{line: "topic --delete --topic t-restored"},
		{line: "undo --topic t-restored --erase --execute"},
		{line: "undo --topic t-restored", want: "no deleted topic", fails: true},
	})
	for _, want := range []string{"action=delete kind=topic name=t principal=User:ANONYMOUS", "group is rebalancing", `reason="it left the group`, "erased a deleted topic's log"} {
		testutil.Eventually(t, "the log to have "+want, func() bool { return strings.Contains(log.String(), want) })
	}
}

func TestUndoOfOffsetsNeedsTheLogStart(t *testing.T) {
	c := brokertest.Start(t, brokertest.Topic("t", 1))
	runSteps(t, c, []step{
		{line: "produce --topic t", input: numberedLines(0, 3)},
		{line: "group --reset-offsets --group g --topic t --to-earliest --execute"},
		{line: "group --reset-offsets --group g --topic t --to-latest --execute"},
		{line: "changes --group g", want: "t-0: 0 -> 3"},
	})
	c.Inject(brokertest.Fault{Key: kmsg.ListOffsets, Error: kerr.UnknownServerError})
	runSteps(t, c, []step{{line: "undo --group g --execute", want: "whether t-0 still has offset 0", fails: true}})
}

func TestProtectionAndWarningsOfLoss(t *testing.T) {
	c := brokertest.Start(t, brokertest.Topic("t", 1, "deletion.protection.enable=true"))
	deletion := "delete-records --offset-json-file " + writeTemp(t, `{"partitions": [{"topic": "t", "partition": 0, "offset": 3}]}`)
	runSteps(t, c, []step{
		{line: "produce --topic t --timestamp=-6d", input: numberedLines(0, 4)},
		{line: "produce --topic t", input: numberedLines(4, 10)},
		{line: "group --reset-offsets --group g --topic t --to-earliest --execute"},
		{line: "topic --delete --topic t", want: "protected", fails: true},
		{line: deletion, want: "protected", fails: true},
		{line: "config --alter --topic t --add-config retention.bytes=1,deletion.protection.enable=false", want: "protected", fails: true},
		{line: "config --alter --topic t --add-config cleanup.policy=compact", want: "protected", fails: true},
		{line: "config --alter --entity-type brokers --entity-default --add-config log.retention.ms=1", want: "protected", fails: true},
		{line: "config --alter --topic t --add-config retention.ms=604800001", want: "!Warning"},
		{line: "config --alter --topic t --delete-config deletion.protection.enable"},
	})
	expect := func(want string, arguments ...string) {
		t.Helper()
		if r := execute(t, "", append(arguments, "--bootstrap-server", c.Bootstrap()[0])...); !strings.Contains(r.stdout, want) {
			t.Errorf("%s: got %+v, want %q", arguments[0], r, want)
		}
	}
	expect("will soon delete records of t-0 that group g", "doctor")
	expect("1 day deletes up to 4 of the 10 records", "apply", writeTemp(t, "topics: {t: {config: {retention.ms: 86400000}}}"))
	runSteps(t, c, []step{{line: deletion}})
	expect("group g has missed up to 3 records of t-0", "doctor")
	runSteps(t, c, []step{{line: "config --alter --entity-type brokers --entity-default --add-config log.retention.bytes=0", want: "up to 7 of the 7 records of topic t"}})
}

func TestUndoGivesTheNameBack(t *testing.T) {
	t.Parallel()
	c := brokertest.Start(t, brokertest.Topic("t", 2), brokertest.Topic("idle", 1))
	runSteps(t, c, []step{
		{line: "produce t --partition 0", input: "old\n"},
		{line: "topic delete t|idle"},
		{line: "topic create t -p 1"},
		{line: "topic create idle"},
		{line: "produce t", input: "new\nnewer\n"},
		{line: "doctor", want: "idle (since created again … MiB of disk space … odradek undo --topic 'idle|t' --replace"},
		{line: "undo --topic t --execute", want: "as t-restored … --replace … !delete it"},
		{line: "undo --topic .* --replace --force", want: "Rename topic t-restored to t … which has 2 records … Append the records … Nothing was changed"},
		{line: "undo --topic .* --replace --force --execute", want: "Done … Appended 2 records to t"},
		{line: "undo --topic .* --replace --execute", want: "Nothing is left to do … idle, t"},
		{line: "undo --topic other --replace --execute", want: "no deleted topic", fails: true},
		{line: "undo --topic t --append --execute", want: "appended already"},
		{line: "undo --topic other --append --execute", want: "nothing to append", fails: true},
		{line: "doctor", want: "!--append"},
		{line: "topic --list", want: "!-replaced- … !t-restored"},
		{line: "consume t --until end", want: "old\nnew\nnewer\n … !newer\nnew"},
	})
}

func TestRepeatedReplaceSucceedsOnlyWhileTheRestoredTopicExists(t *testing.T) {
	t.Parallel()
	runSteps(t, brokertest.Start(t, brokertest.Topic("t", 1)), []step{
		{line: "topic delete t"},
		{line: replaceT, want: "Done"},
		{line: replaceT, want: "Nothing is left to do"},
		{line: "topic delete t"},
		{line: "undo --topic t --erase --execute"},
		{line: "topic create t"},
		{line: replaceT, want: "no deleted topic", fails: true},
	})
}

func TestUndoKeepsTheOriginalOfATopicThatWasDeletedTwice(t *testing.T) {
	t.Parallel()
	c := brokertest.Start(t, brokertest.Topic("t", 1, "retention.ms=-1"), brokertest.Topic("u", 1, "retention.ms=-1"))
	deleteTwice := func(topic string) {
		runSteps(t, c, []step{{line: "produce " + topic, input: "a\n"}})
		for _, value := range []string{"b\n", "c\n"} {
			runSteps(t, c, []step{{line: "topic delete " + topic}, {line: "topic create " + topic}, {line: "produce " + topic, input: value}})
		}
	}
	deleteTwice("t")
	since := nextMillisecond()
	deleteTwice("u")
	runSteps(t, c, []step{
		{line: "undo --replace --execute --since " + since, want: "as _odradek-replaced- … Done"},
		{line: "undo --topic t --replace --execute", want: "--force", fails: true},
		{line: "undo --topic t --replace --execute --force", want: "deleted more than once … Done"},
	})
	for _, topic := range []string{"t", "u"} {
		runSteps(t, c, []step{
			{line: "consume --until end " + topic, want: "a\nb\nc\n"},
			{line: "config --describe --topic " + topic, want: "retention.ms=-1"},
		})
	}
}

func TestAppendStartsOnlyIfItCanFinish(t *testing.T) {
	t.Parallel()
	const appendAll = "undo --topic t --append --execute --force"
	c := newSite(t, brokertest.Topic("t", 1, "max.message.bytes=1000", "cleanup.policy=compact")).cluster
	runSteps(t, c, []step{
		{line: "topic delete t"},
		{line: "topic create t"},
		{line: "produce t", input: "small\n" + strings.Repeat("x", 2000) + "\n"},
		{line: "undo --topic t --replace --execute", want: "because of the conflicts", fails: true},
		{line: "undo --topic t --replace --execute --force", want: "max.message.bytes= … stay held", fails: true},
		{line: appendAll, want: "max.message.bytes=", fails: true},
		{line: "config alter topic t max.message.bytes=3000"},
		{line: "acl add --allow-principal User:ANONYMOUS --operation read --operation write -t t"},
		{line: appendAll, want: "permission Delete", fails: true},
		{line: "acl add --allow-principal User:ANONYMOUS --operation delete -t t"},
		{line: "undo --topic t --append", want: "without a key … Nothing was changed"},
		{line: "consume t --until end", want: "!small"},
		{line: appendAll, want: "without a key … Done"},
		{line: "consume t --until end", want: "small\nxxx"},
	})
}

func TestUndoSurvivesToolsThatDeleteUnknownTopics(t *testing.T) {
	t.Parallel()
	c := brokertest.Start(t, brokertest.Topic("t", 1))
	prune := "apply --prune topics --execute " + writeTemp(t, "topics: {t: {}}")
	runSteps(t, c, []step{
		{line: "produce t", input: "a\n"},
		{line: "topic delete t"},
		{line: prune, want: "create topic t"},
		{line: "produce t", input: "b\n"},
		{line: "undo --topic t --execute"},
		{line: prune, want: "t-restored: not deleted … No changes"},
	})
	exchangeOnly(t, c, "t")
	runSteps(t, c, []step{
		{line: prune, want: "has yet to append its records to t … No changes"},
		{line: "topic delete t"},
		{line: prune, want: "create topic t"},
		{line: "produce t", input: "c\n"},
	})
	exchangeOnly(t, c, "t")
	// The older of the two renamed topics is deleted, but its records must still come first.
	first := regexp.MustCompile(`\S+-replaced-[0-9a-f]+`).FindString(step{line: "undo --topic t --append"}.run(t, c).stdout)
	runSteps(t, c, []step{{line: "topic delete " + first}})
	if r := execute(t, "", "doctor", "--bootstrap-server", c.Bootstrap()[0]); r.code != 1 || !strings.Contains(r.stdout, "only in the deleted topic "+first) {
		t.Errorf("doctor: got exit code %d and %q, want 1 and the deleted topic %s", r.code, r.stdout, first)
	}
	runSteps(t, c, []step{
		{line: "undo --topic t --append", want: "Restore topic " + first + " … Nothing was changed"},
		{line: "undo --topic t --append --execute", want: "Done"},
		{line: "undo --topic t --append --execute", want: "appended already"},
		{line: "doctor", want: "!--append"},
		{line: "topic --list", want: "!-replaced-"},
		{line: "consume t --until end", want: "a\nb\nc\n … !c\nb … !c\nc"},
	})
}

func TestAppendIsNotRepeatedIfOnlyTheDeletionFailed(t *testing.T) {
	t.Parallel()
	c := brokertest.Start(t, brokertest.Topic("t", 1))
	runSteps(t, c, []step{{line: "topic delete t"}, {line: "topic create t"}, {line: "produce t", input: "a\n"}})
	exchangeOnly(t, c, "t")
	renamed := strings.TrimSpace(regexp.MustCompile(`\S+-replaced-\S+`).FindString(step{line: "topic --list", want: "-replaced-"}.run(t, c).stdout))
	runSteps(t, c, []step{
		{line: "config alter topic " + renamed + " deletion.protection.enable=true"},
		{line: "undo --topic t --append --execute", fails: true},
		{line: "config alter topic " + renamed + " deletion.protection.enable=false"},
		{line: "undo --topic t --append --execute", want: "whose records have been appended … Done"},
		{line: "consume t --until end", want: "a\n … !a\na"},
	})
}

func TestAppendContinuesIfItsSourceIsDeletedHalfway(t *testing.T) {
	t.Parallel()
	c := brokertest.Start(t, brokertest.Topic("t", 2))
	runSteps(t, c, []step{
		{line: "topic delete t"},
		{line: "topic create t -p 2"},
		{line: "produce t --partition 0", input: "a\n"},
		{line: "produce t --partition 1", input: "b\n"},
	})
	exchangeOnly(t, c, "t")
	deletion := c.Inject(brokertest.Fault{Key: kmsg.Produce, Times: 1, Respond: func(req kmsg.Request) kmsg.Response {
		if r := execute(t, "", "topic", "delete", ".*-replaced-.*", "--bootstrap-server", c.Bootstrap()[0]); r.code != 0 {
			t.Errorf("deleting the renamed topic: got %+v, want success", r)
		}
		return brokertest.ErrorResponse(req, kerr.RequestTimedOut)
	}})
	runSteps(t, c, []step{{line: "undo --topic t --append --execute", want: "Done"}})
	if got := (step{line: "consume t --until end"}).run(t, c).stdout; deletion.Hits() != 1 || got != "a\nb\n" && got != "b\na\n" {
		t.Errorf("after %d deletions: got %q, want one deletion, and each record once", deletion.Hits(), got)
	}
}

func TestAppendKeepsEachKeyInItsPartition(t *testing.T) {
	t.Parallel()
	const partitions = 5
	c := brokertest.Start(t)
	write := func(topic string, partitioner kgo.Partitioner) {
		client, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.RecordPartitioner(partitioner), kgo.ProducerLinger(0))
		testutil.Must(t, err)
		defer client.Close()
		var records []*kgo.Record
		for i := range 30 {
			records = append(records, &kgo.Record{Topic: topic, Key: fmt.Append(nil, "key", i), Value: []byte("v"), Timestamp: time.Now().Add(-time.Second)})
		}
		testutil.Must(t, client.ProduceSync(t.Context(), records...).FirstErr())
	}
	crc := kgo.StickyKeyPartitioner(kgo.SaramaHasher(crc32.ChecksumIEEE))
	sarama := kgo.StickyKeyPartitioner(kgo.SaramaCompatHasher(func(key []byte) uint32 {
		hash := fnv.New32a()
		hash.Write(key)
		return hash.Sum32()
	}))
	for topic, partitioner := range map[string]kgo.Partitioner{"java": kgo.StickyKeyPartitioner(nil), "librdkafka": crc, "sarama": sarama, "empty": crc} {
		appendAll := "undo --append --execute --topic " + topic
		testutil.Must(t, c.CreateTopic(topic, partitions))
		if topic != "empty" {
			write(topic, partitioner)
		}
		runSteps(t, c, []step{{line: "topic delete " + topic}, {line: "topic create -p 1 " + topic}})
		write(topic, partitioner)
		exchangeOnly(t, c, topic)
		if topic == "empty" {
			runSteps(t, c, []step{{line: appendAll, want: "Choose it with --partitioner", fails: true}})
			appendAll += " --partitioner crc32"
		}
		runSteps(t, c, []step{{line: appendAll, want: "Done"}})
		if topic == "empty" {
			write(topic, partitioner)
		}
		for index := range partitions {
			out := step{line: fmt.Sprintf("consume %s --until end --print-key --partition %d", topic, index)}.run(t, c).stdout
			for line := range strings.Lines(out) {
				if n := strings.Count(out, line); n != 2 {
					t.Fatalf("%s-%d has %q %d times, want both records of the key", topic, index, line, n)
				}
			}
		}
	}
}

func TestUndoNamesWhoGainsAccessUnderAnotherName(t *testing.T) {
	t.Parallel()
	s := newSite(t, superUser, brokertest.Topic("t", 1))
	runSteps(t, s.cluster, []step{
		{line: "acl add --allow-principal User:ann --operation read -t t"},
		{line: "acl add --allow-principal User:bob --operation read -t t- --resource-pattern-type prefixed"},
		{line: "topic delete t"},
		{line: "topic create t"},
	})
	s.expect("undo --topic t --execute", 2, "gain access to the records of t: User:bob (Read). … --force")
	s.expect("undo --topic t --as without-acls --execute", 2, "User:* (Read, Write")
	s.expect("undo --topic t --execute --force", 0, "Done")
}

func TestUndoRewindsAPartitionThatHadNoOffset(t *testing.T) {
	t.Parallel()
	c := brokertest.Start(t, brokertest.Topic("t", 2))
	runSteps(t, c, []step{{line: "group reset g -t t:0 --to-earliest --execute"}})
	since := nextMillisecond()
	runSteps(t, c, []step{
		{line: "produce t --partition 1", input: numberedLines(0, 3)},
		{line: "group reset g -t t --to-latest --execute"},
		{line: "undo --group g --execute --since " + since, want: "Set t-1: 3 -> 0 … Done"},
	})
}

func TestUndoNamesEarlierResetsThatRemain(t *testing.T) {
	t.Parallel()
	c := brokertest.Start(t, brokertest.Topic("a", 1), brokertest.Topic("b", 1))
	runSteps(t, c, []step{
		{line: "produce a", input: numberedLines(0, 5)},
		{line: "produce b", input: numberedLines(0, 5)},
		{line: "group reset g -t a -t b --to-offset 1 --execute"},
		{line: "group reset g -t a --to-offset 4 --execute"},
		{line: "group reset g -t b --to-offset 2 --execute"},
		{line: "group reset g -t b --to-offset 3 --execute"},
		{line: "changes --group g", want: "b-0: 2 -> 3"},
		{line: "undo --group g --execute", want: "these changes remain … An earlier reset remains … a-0: 1 -> 4", fails: true},
	})
}

func TestUndoAppendsNoCopyThatAMirrorHasMade(t *testing.T) {
	t.Parallel()
	runSteps(t, brokertest.Start(t, brokertest.Topic("t", 1)), []step{
		{line: "topic delete t"},
		{line: "topic create t"},
		{line: "produce t", input: "copied again\n"},
		{line: "config alter --topic t --add-config " + config.MirrorSource + "=source/"},
		{line: "undo --topic t --replace --execute", want: "Done … is a mirror's copy"},
		{line: "doctor", want: "!--append"},
		{line: "undo --topic t --append --execute", want: "is a mirror's copy", fails: true},
		{line: "topic delete .*-replaced-.*"},
		{line: "doctor", want: "!--append"},
	})
}

func TestUndoRestoresTheOffsetsTopic(t *testing.T) {
	t.Parallel()
	runSteps(t, brokertest.Start(t, brokertest.Topic("t", 1)), []step{
		{line: "produce t", input: numberedLines(0, 5)},
		{line: "group reset g -t t --to-offset 3 --execute"},
		{line: "topic delete __consumer_offsets"},
		{line: "group reset other -t t --to-offset 1 --execute"},
		{line: "topic delete t"},
		{line: "undo --topic .* --execute", want: "without the groups' offsets … --replace", fails: true},
		{line: "undo --topic .* --replace --execute", want: "lose their offsets … Done … !--append"},
		{line: "group --describe --group g", want: "t      0          3 "},
	})
}

// nextMillisecond returns a time that is after all earlier changes, and before all later ones.
func nextMillisecond() string {
	time.Sleep(2 * time.Millisecond)
	defer time.Sleep(2 * time.Millisecond)
	return fmt.Sprint(time.Now().UnixMilli())
}

func TestUndoRevertsAnIncident(t *testing.T) {
	t.Parallel()
	c := newSite(t, superUser, brokertest.Topic("t", 1), brokertest.Topic("u", 1)).cluster
	runSteps(t, c, []step{
		{line: "produce t", input: numberedLines(0, 10)},
		{line: "consume t --group g --from-beginning --max-messages 3"},
		{line: "acl add --allow-principal User:ann --operation read -t t"},
	})
	undo := "undo --since " + nextMillisecond()
	runSteps(t, c, []step{
		{line: "consume t --group g --max-messages 4"},
		{line: undo + " --group g --execute", want: "Set t-0: 7 -> 3 … Done"},
		{line: "undo --since -1h --group g --execute", want: "had no offsets", fails: true},
	})
	undo = "undo --since " + nextMillisecond()
	runSteps(t, c, []step{
		{line: "group reset g -t t --to-latest --execute"},
		{line: "changes --group g", want: "t-0: 3 -> 10"},
		{line: "config alter topic u segment.ms=9000000"},
		{line: "config alter topic u segment.ms=8000000"},
		{line: "config alter topic t segment.ms=7000000"},
		{line: "acl remove -t t --yes"},
		{line: "acl add --allow-principal User:eve --operation all -t t"},
		{line: "topic delete t"},
		{line: "topic create t"},
		{line: undo + " --user bob", want: "no such changes", fails: true},
		{line: undo, want: "Not reverted … add --replace … Nothing was changed"},
		{line: undo + " --replace --execute", want: "topic u: Set segment.ms: 8000000 -> (none) … Done"},
		{line: "acl --list", want: "User:ann … !User:eve"},
		{line: "config --describe --topic t", want: "!7000000"},
		{line: "group --describe --group g", want: "t      0          3 "},
		{line: undo + " --replace --execute", want: "already apply"},
		{line: "topic alter u -p 2"},
		{line: "topic delete t"},
		{line: undo + " --execute", want: "these changes remain … add-partitions topic u", fails: true},
		{line: "topic --describe --topic t"},
	})
}

func TestUndoNeedsPermissionsOnWhatItReplaces(t *testing.T) {
	t.Parallel()
	runSteps(t, newSite(t, brokertest.Topic("t", 1)).cluster, []step{
		{line: "group reset g -t t --to-earliest --execute"},
		{line: "topic delete t"},
		{line: "topic create t deletion.protection.enable=true"},
		{line: "undo --topic t --replace --execute", want: "protected against replacement", fails: true},
		{line: "acl add --allow-principal User:ANONYMOUS --operation read --operation create -t t"},
		{line: "acl add --allow-principal User:ANONYMOUS --operation describe -g g"},
		{line: "acl add --allow-principal User:ANONYMOUS --operation describe --cluster"},
		{line: "undo --topic t --replace --execute", want: "permission Delete", fails: true},
		{line: "undo --group g --since now", want: "permission Read", fails: true},
	})
}

func TestUndoUnderAnotherNameNeedsCreateOnlyOnThatName(t *testing.T) {
	t.Parallel()
	runSteps(t, newSite(t, brokertest.Topic("t", 1)).cluster, []step{
		{line: "topic delete t"},
		{line: "topic create t"},
		{line: "acl add --allow-principal User:ANONYMOUS --operation read -t t"},
		{line: "acl add --allow-principal User:ANONYMOUS --operation describe -t t-restored"},
		{line: "acl add --allow-principal User:ANONYMOUS --operation describe --operation alter --cluster"},
		{line: "undo --topic t --execute", want: "Create on topic t-restored", fails: true},
		{line: "acl add --allow-principal User:ANONYMOUS --operation create -t t-restored"},
		{line: "undo --topic t --execute --force", want: "as t-restored … Done"},
		{line: "acl remove --allow-principal User:ANONYMOUS --operation describe -t t-restored --yes"},
		{line: "undo --topic t --replace", want: "Read and Delete on that name", fails: true},
	})
}
