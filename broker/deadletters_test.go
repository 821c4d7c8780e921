package broker

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"odradek/broker/base/testutil"
	"odradek/broker/config"
	"odradek/broker/env/memenv"
	"odradek/broker/protocol/admintest"
	"odradek/broker/share/state"
)

const (
	toQueue      = config.DeadLetterTopic + "=dlq.t"
	copyRecord   = "errors.deadletterqueue.copy.record.enable=true"
	copyHeaders  = "errors.deadletterqueue.copy.headers.enable=true"
	acceptsQueue = config.AcceptsDeadLetters + "=true"
)

// letterCluster is a cluster whose share groups read topic t, and write dead letters to dlq.t.
type letterCluster struct {
	*testCluster
	root  *kgo.Client
	admin *kadm.Client
}

func newLetterCluster(c *testCluster) *letterCluster {
	root := c.client(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.DefaultProduceTopic("t"),
		kgo.ProducerBatchCompression(kgo.SnappyCompression()), kgo.ProducerBatchMaxBytes(8<<20))
	return &letterCluster{c, root, kadm.NewClient(root)}
}

func (c *letterCluster) addTopic(name string, partitions int32, settings ...string) {
	c.t.Helper()
	topic := admintest.Topic(name, partitions, int16(len(c.brokers)), append([]string{"retention.ms=-1"}, settings...)...)
	testutil.Must(c.t, admintest.CreateTopic(c.t.Context(), c.root, topic))
}

// alter sets each KEY=VALUE of a resource, and deletes each KEY.
func (c *letterCluster) alter(client *kgo.Client, kind kmsg.ConfigResourceType, name string, settings ...string) error {
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kind, ResourceName: name}
	for _, setting := range settings {
		change := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: setting, Op: kmsg.IncrementalAlterConfigOpDelete}
		if key, value, sets := strings.Cut(setting, "="); sets {
			change = kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Value: &value}
		}
		resource.Configs = append(resource.Configs, change)
	}
	req := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{resource}}
	resp, err := req.RequestWith(c.t.Context(), client)
	testutil.Must(c.t, err)
	return kerr.ErrorForCode(resp.Resources[0].ErrorCode)
}

// join configures a group and starts a member that acknowledges each record as its key says. "late"
// is rejected in its last delivery.
func (c *letterCluster) join(group string, settings ...string) (leave func()) {
	settings = append(settings, "share.auto.offset.reset=earliest", "share.delivery.count.limit=2")
	testutil.Must(c.t, c.alter(c.root, kmsg.ConfigResourceTypeGroupConfig, group, settings...))
	synctest.Wait()
	member, _ := c.shareMember(group, "t", newDeliveries(), func(r *kgo.Record, times int) kgo.AckStatus {
		switch key := string(r.Key); {
		case key == "accept":
			return kgo.AckAccept
		case key == "release", key == "late" && times == 1:
			return kgo.AckRelease
		}
		return kgo.AckReject
	})
	return member.Close
}

func (c *letterCluster) send(records ...*kgo.Record) {
	c.t.Helper()
	testutil.Must(c.t, c.root.ProduceSync(c.t.Context(), records...).FirstErr())
}

// letters waits for at least n dead letters.
func (c *letterCluster) letters(n int) (letters []*kgo.Record) {
	c.t.Helper()
	reader := c.client(kgo.ConsumeTopics("dlq.t"), kgo.MetadataMaxAge(time.Second))
	defer reader.Close()
	eventually(c.t, fmt.Sprint(n, " dead letters are written"), func() bool {
		if reader.BufferedFetchRecords() > 0 {
			letters = append(letters, reader.PollFetches(c.t.Context()).Records()...)
		}
		return len(letters) >= n
	})
	return letters
}

func (c *letterCluster) expectValues(want ...string) {
	c.t.Helper()
	var got []string
	for _, letter := range c.letters(len(want)) {
		got = append(got, textOrNull(letter.Value))
	}
	if !slices.Equal(got, want) {
		c.t.Fatalf("the dead letters have the values %.20q, want %.20q", got, want)
	}
}

// awaitBlocked waits until a node reports that n dead letters of group s are blocked.
func (c *letterCluster) awaitBlocked(n float64, reason, detail string) {
	c.t.Helper()
	eventually(c.t, "dead letters are blocked: "+detail, func() bool {
		for _, b := range c.brokers {
			if found := b.letterProblems(); len(found) == 1 && strings.Contains(found[0].Detail, detail) {
				return measured(b)["odradek_dead_letters_blocked s t "+reason] == n
			}
		}
		return false
	})
}

// awaitStart waits until group s has stored a start offset for partition 0.
func (c *letterCluster) awaitStart(want int64) {
	c.t.Helper()
	eventually(c.t, fmt.Sprint("the group starts at offset ", want), func() bool {
		stored, err := c.brokers[1].shares.persister.Summary(c.t.Context(), state.Key{Group: "s", Topic: c.image().Topic("t").ID})
		return err == nil && stored.StartOffset == want
	})
}

func textOrNull(field []byte) string {
	if field == nil {
		return "null"
	}
	return string(field)
}

func formatLetter(r *kgo.Record) string {
	line := fmt.Sprintf("%d %s %s restamped=%t", r.Partition, textOrNull(r.Key), textOrNull(r.Value), r.Timestamp.UnixMilli() != 1000)
	for _, h := range r.Headers {
		line += fmt.Sprintf(" %s=%s", h.Key, h.Value)
	}
	return line + "\n"
}

// compat/kafka/DeadLetters.java has recorded the expected letters from the same steps on Kafka.
func TestDeadLettersMatchKafka(t *testing.T) {
	want, err := os.ReadFile("testdata/kafka-4.4.0-dead-letters.txt")
	testutil.Must(t, err)
	synctest.Test(t, func(t *testing.T) {
		c := newLetterCluster(startCluster(t, 1, quickShares...))
		c.addTopic("t", 3)
		c.addTopic("dlq.t", 2, acceptsQueue)
		records := []*kgo.Record{
			kgo.KeyStringRecord("accept", "a"), kgo.KeyStringRecord("reject", "b"), kgo.KeyStringRecord("release", "c"), kgo.KeyStringRecord("late", "d"),
			{Partition: 1, Value: []byte("e")}, {Partition: 2, Key: []byte("reject")}, {Partition: 2, Key: []byte("reject"), Value: []byte{}},
		}
		for _, r := range records {
			r.Timestamp, r.Headers = time.UnixMilli(1000), []kgo.RecordHeader{{Key: "trace", Value: []byte("1")}}
		}
		c.send(records...)
		c.join("copy", toQueue, copyRecord)
		c.join("plain", toQueue)
		var lines []string
		for _, letter := range c.letters(12) {
			lines = append(lines, formatLetter(letter))
		}
		slices.Sort(lines)
		if got := strings.Join(lines, ""); got != string(want) {
			t.Errorf("got the dead letters\n%swant\n%s", got, want)
		}
	})
}

func TestDeadLetterKeepsHeadersOfLargeTransactionalRecord(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newLetterCluster(startCluster(t, 1, append(quickShares, config.Property{Key: "transaction.state.log.num.partitions", Value: "1"})...))
		c.addTopic("t", 1)
		c.addTopic("dlq.t", 1, acceptsQueue)
		large := kgo.StringRecord(strings.Repeat("x", 2<<20)) // fits only if it is compressed
		large.Headers = []kgo.RecordHeader{{Key: "a", Value: []byte("1")}, {Key: "__dlq.errors.topic", Value: []byte("forged")}, {Key: "a"}}
		producer := c.client(kgo.TransactionalID("x"), kgo.DefaultProduceTopic("t"), kgo.ProducerBatchMaxBytes(8<<20))
		testutil.Must(t, producer.BeginTransaction())
		testutil.Must(t, producer.ProduceSync(t.Context(), large).FirstErr())
		testutil.Must(t, producer.EndTransaction(t.Context(), kgo.TryCommit))
		c.join("s", toQueue, copyRecord, copyHeaders)
		c.awaitStart(2)
		c.expectValues(string(large.Value))
		_, got, _ := strings.Cut(formatLetter(c.letters(1)[0]), "restamped=true ")
		if want := "a=1 a= __dlq.errors.topic=t __dlq.errors.partition=0 "; !strings.HasPrefix(got, want) {
			t.Errorf("the letter has the headers %s, want them to start with %s", got, want)
		}
	})
}

// The letters also outlast their leader, the group's members and the deletion of a record.
func TestDeadLettersWaitForTheirTopic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newLetterCluster(startCluster(t, 3, quickShares...))
		create(t.Context(), t, c.root, "t", []int32{3, 2, 1})
		c.send(kgo.KeyStringRecord("accept", "a"), kgo.StringRecord("b"), kgo.KeyStringRecord("accept", "c"), kgo.KeyStringRecord("release", "d"))
		leave := c.join("s", toQueue, copyRecord)
		c.awaitBlocked(2, "missing", "dlq.t does not exist")
		_, err := c.admin.DeleteRecords(t.Context(), kadm.Offsets{"t": {0: {Topic: "t", At: 2}}})
		testutil.Must(t, err)
		// The member leaves first: franz-go may follow a stale leader hint to the stopped node, and never return.
		leave()
		c.brokers[3].Close()
		delete(c.brokers, 3)
		leave = c.join("s", toQueue, copyRecord)
		c.awaitBlocked(2, "missing", "dlq.t does not exist")
		leave()
		c.addTopic("dlq.t", 1)
		c.awaitBlocked(2, "misconfigured", "lacks "+acceptsQueue)
		c.awaitStart(1)
		testutil.Must(t, c.alter(c.root, kmsg.ConfigResourceTypeTopic, "dlq.t", acceptsQueue))
		c.awaitStart(4)
		c.expectValues("null", "d")
	})
}

func TestRejectedDeadLetterWaitsAloneUntilQueueIsDisabled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newLetterCluster(startCluster(t, 1, quickShares...))
		c.addTopic("t", 1)
		c.addTopic("dlq.t", 1, acceptsQueue, "cleanup.policy=compact")
		c.send(kgo.KeyStringRecord("1", "a"), kgo.StringRecord("without a key"), kgo.KeyStringRecord("2", "c"))
		c.join("s", toQueue, copyRecord)
		c.expectValues("a", "c")
		c.awaitBlocked(1, "rejected", "INVALID_RECORD")
		c.awaitStart(1)
		testutil.Must(t, c.alter(c.root, kmsg.ConfigResourceTypeGroupConfig, "s", config.DeadLetterTopic))
		c.awaitStart(3)
		if found := c.brokers[1].nodeProblems(); len(found) > 0 {
			t.Errorf("the node still reports %+v", found)
		}
	})
}

func TestDeadLettersFitIntoSmallRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newLetterCluster(startCluster(t, 1, append(quickShares, config.Property{Key: "socket.request.max.bytes", Value: "16384"})...))
		c.addTopic("t", 1)
		c.addTopic("dlq.t", 1, acceptsQueue)
		produce(t.Context(), t, c.root, "t", 1, 200)
		c.join("s", toQueue)
		c.awaitStart(200)
		c.letters(200)
	})
}

func TestDeadLetterCopiesTieredRecord(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := &testCluster{t: t, network: memenv.NewNet(), voters: "1@node1:9093", brokers: map[int]*Broker{}, store: &rejectingStore{}}
		nodes.start(1, append([]config.Property{
			{Key: "remote.log.storage.url", Value: "file:///bucket"}, {Key: "remote.log.manager.task.interval.ms", Value: "500"},
			{Key: "log.retention.check.interval.ms", Value: "500"}, {Key: "log.initial.task.delay.ms", Value: "0"},
		}, quickShares...))
		nodes.waitReady()
		c := newLetterCluster(nodes)
		c.addTopic("t", 1, "segment.ms=1")
		c.send(kgo.StringRecord("a"))
		c.join("s", toQueue, copyRecord)
		c.awaitBlocked(1, "missing", "does not exist")
		c.send(kgo.KeyStringRecord("accept", "b"))
		testutil.Must(t, c.alter(c.root, kmsg.ConfigResourceTypeTopic, "t", config.RemoteStorage+"=true", "local.retention.ms=1"))
		eventually(t, "the record is only in the object store", func() bool {
			starts, err := c.admin.ListLocalLogStartOffsets(t.Context(), "t")
			return err == nil && starts["t"][0].Offset > 0
		})
		c.addTopic("dlq.t", 1, acceptsQueue)
		c.expectValues("a")
	})
}

func TestDeadLettersNeedTheirOwnersPermissions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newLetterCluster(startWithUsers(t, `user_ann="sesame"`, append([]config.Property{
			{Key: "sasl.enabled.mechanisms", Value: "PLAIN"}, {Key: "super.users", Value: "User:ANONYMOUS"},
			{Key: "authorizer.class.name", Value: "org.apache.kafka.metadata.authorizer.StandardAuthorizer"},
			{Key: "errors.deadletterqueue.auto.create.topics.enable", Value: "true"},
		}, quickShares...)...))
		ann := c.client(kgo.SeedBrokers("node1:9094"), kgo.SASL(plain.Auth{User: "ann", Pass: "sesame"}.AsMechanism()))
		add := func(rule *kadm.ACLBuilder, operation kadm.ACLOperation) {
			_, err := c.admin.CreateACLs(t.Context(), rule.Operations(operation))
			testutil.Must(t, err)
			synctest.Wait()
		}
		add(kadm.NewACLs().Allow("User:ann").Groups("s"), kadm.OpAll)
		for setting, want := range map[string]error{toQueue: kerr.TopicAuthorizationFailed, config.DeadLetterOwner: kerr.ClusterAuthorizationFailed} {
			if err := c.alter(ann, kmsg.ConfigResourceTypeGroupConfig, "s", setting); err != want {
				t.Errorf("changing %s returned %v, want %v", setting, err, want)
			}
		}
		c.addTopic("t", 1)
		c.join("s", toQueue)
		testutil.Must(t, c.alter(ann, kmsg.ConfigResourceTypeGroupConfig, "s", copyRecord))
		c.send(kgo.StringRecord("a"))
		for _, needed := range []struct {
			operation kadm.ACLOperation
			topic     string
		}{{kadm.OpRead, "t"}, {kadm.OpWrite, "dlq.t"}, {kadm.OpCreate, "dlq.t"}} {
			c.awaitBlocked(1, "denied", fmt.Sprintf("User:ann, who configured the queue, lacks the permission %s on topic %s", needed.operation, needed.topic))
			add(kadm.NewACLs().Allow("User:ann").Topics(needed.topic), needed.operation)
		}
		c.awaitStart(1)
		c.expectValues("a")
		add(kadm.NewACLs().Deny("User:ann").Topics("t"), kadm.OpRead)
		c.send(kgo.StringRecord("b"))
		c.awaitBlocked(1, "denied", "READ on topic t")
	})
}
