package benchmark

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"odradek/bench"
)

const openMessagingSample = `topics: 2
partitionsPerTopic: 6
messageSize: 1024
producersPerTopic: 3
subscriptionsPerTopic: 4
consumerPerSubscription: 5
producerRate: 2048
testDurationMinutes: 2
`

func TestOpenMessagingWorkloadIsConverted(t *testing.T) {
	text := openMessagingSample + "name: orders\nkeyDistributor: RANDOM_NANO\nuseRandomizedPayloads: true\nrandomBytesRatio: 0.25\n"
	want := bench.Workload{
		Name: "orders", Topics: 2, Partitions: 6, RecordBytes: 1024, Producers: 3, Groups: 4, Consumers: 5, Rate: 2048, Seconds: 120,
		LeadInSeconds: 60, Keys: 10_000, Compressible: 0.75, ClientsPerTopic: true, LingerMs: 1, FetchWaitMs: 500, Read: "beside", CommitEachPoll: true,
	}
	utf16 := "\xff\xfe" + strings.Join(strings.Split(text, ""), "\x00") + "\x00"
	for _, variant := range []string{text, "\ufeff" + strings.ReplaceAll(text, "\n", "\r\n"), utf16} {
		if got, err := parseOpenMessaging("w.yaml", []byte(variant)); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v and error %v, want %+v", got, err, want)
		}
	}
}

func TestOpenMessagingFieldsThatAreNotHonouredAreNamed(t *testing.T) {
	w, err := parseOpenMessaging("w.yaml", []byte(openMessagingSample+
		"consumerBacklogSizeGB: 1\nbacklogDrainRatio: 0.9\npayloadFile: a.data\nkeyDistributor: KEY_ROUND_ROBIN\ncolour: red\n"))
	if err != nil || w.BacklogSeconds != 128 || w.Seconds != 248 {
		t.Fatalf("got %+v and error %v, want a backlog of 128 s in a run of 248 s", w, err)
	}
	for _, field := range []string{"backlogDrainRatio", "testDurationMinutes", "payloadFile", "keyDistributor", "colour"} {
		if !strings.Contains(strings.Join(w.Notes, "\n"), field+" is not honoured") {
			t.Errorf("%s is missing from the notes %q", field, w.Notes)
		}
	}
}

func TestOpenMessagingErrorsNameTheField(t *testing.T) {
	for text, want := range map[string]string{
		"driverClass: x": "w.yaml:1: topics is required",
		"topics: many":   "w.yaml:1: topics must be an integer",
		"topics: 0":      "w.yaml:1: topics must be between",
		openMessagingSample + "randomBytesRatio: 2":  "w.yaml:9: randomBytesRatio",
		openMessagingSample + "keyDistributor: ZIPF": "w.yaml:9: keyDistributor",
	} {
		if _, err := parseOpenMessaging("w.yaml", []byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got error %v, want %q", err, want)
		}
	}
}

func TestScaleThatLeavesAShortRunWarns(t *testing.T) {
	for flags, want := range map[string]bool{
		"--scale 1": false, "--scale 0.8": false, "--scale 0.1": true, "--scale 0.8 --rate 10": true, "--scale 0.1 --seconds 5": false,
	} {
		var o benchOptions
		var command cobra.Command
		var out strings.Builder
		o.workloadFlags(&command, "default")
		o.lengthFlags(&command)
		command.SetErr(&out)
		if err := command.ParseFlags(strings.Fields("--workload traffic-zstd " + flags)); err != nil {
			t.Fatal(err)
		}
		if _, err := o.effectiveWorkload(&command); err != nil || strings.Contains(out.String(), "warning: --scale") != want {
			t.Errorf("%s: got %q and error %v, want a warning: %t", flags, &out, err, want)
		}
	}
}

func FuzzOpenMessaging(f *testing.F) {
	for _, seed := range []string{"", "~", "[", openMessagingSample, openMessagingSample + "consumerBacklogSizeGB: 1"} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		w, err := parseOpenMessaging("w.yaml", text)
		if err != nil {
			return
		}
		if text, err = json.Marshal(w); err == nil {
			_, err = bench.ParseWorkload(text)
		}
		if err != nil {
			t.Errorf("the converted workload is invalid: %v", err)
		}
	})
}
