package kafkaenv

import (
	"fmt"
	"strings"
	"testing"
)

func TestTopicsAreParsed(t *testing.T) {
	for _, c := range []struct {
		list, separator, want string
		warnings              int
	}{
		{`"a:3:1, b:1:2:compact,"`, "", "a/3/1 b/1/2 compact ", 0},
		{"a:1:1:compact,delete;b:2:1", ";", "a/1/1 compact,delete b/2/1 ", 0},
		{"one:1:1\r\nnext:2:1\r\n", `$'\n'`, "one/1/1 next/2/1 ", 0},
		{"a:x:1,b:1:1,c,d:1:65537", "", "b/1/1 ", 3},
	} {
		s, err := Read([]string{TopicsVariable + "=" + c.list, TopicsVariable + "_SEPARATOR=" + c.separator}, t.TempDir())
		got := ""
		for _, topic := range s.Topics {
			got += fmt.Sprintf("%s/%d/%d ", topic.Topic, topic.NumPartitions, topic.ReplicationFactor)
			for _, config := range topic.Configs {
				got += *config.Value + " "
			}
		}
		if err != nil || got != c.want || len(s.Warnings) != c.warnings || len(s.Properties) > 0 {
			t.Errorf("%q: got %q from %+v and error %v, want %q and %d warnings", c.list, got, s, err, c.want, c.warnings)
		}
	}
}

func FuzzTopics(f *testing.F) {
	f.Add("a:3:1,b:1:1:compact,:")
	f.Fuzz(func(t *testing.T, list string) {
		topics, _ := (&translation{variables: map[string]string{TopicsVariable: list}}).topics()
		for _, topic := range topics {
			if topic.Topic == "" || !strings.Contains(list, topic.Topic+":") {
				t.Errorf("got the topic %q, which is not in the list", topic.Topic)
			}
		}
	})
}
