package main

import (
	"fmt"
	"testing"

	"odradek/broker/brokertest"
)

// shareHeaders returns the flags with which produce writes a share group's dead letter.
func shareHeaders(topic string, offset int) string {
	return fmt.Sprintf("--header __dlq.errors.topic=%s --header __dlq.errors.partition=0 --header __dlq.errors.offset=%d", topic, offset)
}

func TestDeadLettersAreSelectedAndSentBack(t *testing.T) {
	t.Parallel()
	c := brokertest.Start(t, brokertest.Topic("t", 1), brokertest.Topic("dlq", 1), brokertest.Set("offsets.topic.num.partitions", "1"))
	step{line: "produce --topic t --key-separator :", input: "ann:a\nbob:b\ncy:c\n"}.run(t, c)
	for _, offset := range []int{0, 1, 1, 2, 99} {
		step{line: "produce --topic dlq --tombstone " + shareHeaders("t", offset), input: "\n"}.run(t, c)
	}
	const list = "dead-letters --topic dlq "
	runSteps(t, c, []step{
		{line: "group --reset-offsets --group audit --topic t --to-earliest --execute"},
		{line: list, want: "t:0:1 … bob … will see these records again … includes audit … ready=3 duplicate=1 unsendable=1 sent=0"},
		{line: list + "--offset 1 --until 2 --output json", want: `"source":{"topic":"t","partition":0,"offset":1} … "states":{"ready":1}`},
		{line: list + "--letter 0:5 --execute", want: "has no letter 0:5", fails: true},
		{line: list + "--letter 0:1-3 --execute", want: "PARTITION:OFFSET", fails: true},
		{line: list + "--letter= --execute", want: "must not be empty", fails: true},
		{line: list + "--source-topic other --execute", want: "sent=0"},
		{line: list + "--letter 0:3 --execute", want: "sent=1"},
		{line: list + "--key bob --execute", want: "duplicate=1 unsendable=0 sent=1"},
		{line: list, want: "ann … !bob"},
		{line: list + "--show-sent", want: "bob … ready=1"},
	})
	if r := execute(t, "", "dead-letters", "--topic", "dlq", "--execute", "--bootstrap-server", c.Bootstrap()[0]); r.code != 1 {
		t.Errorf("got %+v, want exit code 1 for the unsendable letter", r)
	}
	wantValues(t, c, map[string]string{"--topic t --until end": "abccba"})
}

func TestDeadLetterFiltersDecodeSchemas(t *testing.T) {
	t.Parallel()
	s := newSite(t, brokertest.Topic("t", 1))
	s.write("schema", moneySchema)
	s.expect("schema register t-value --file @schema", 0, "")
	s.run(`{"cents": 1250}`, "produce t --schema-id topic "+shareHeaders("t", 0))
	s.expect("dead-letters list t --contains 1250", 0, "cents … ready=1")
}
