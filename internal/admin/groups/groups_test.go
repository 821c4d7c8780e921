package groups

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/passing"
	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
	"odradek/broker/protocol/admintest"
)

// TestResetOffsets resets a group to an offset outside the log and to a timestamp, and reads its
// progress back.
func TestResetOffsets(t *testing.T) {
	c := brokertest.Start(t, brokertest.Topic("t", 1))
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.DefaultProduceTopic("t"))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	for i := range 5 {
		if err := client.ProduceSync(t.Context(), &kgo.Record{Value: []byte("x"), Timestamp: time.UnixMilli(int64(1000 * (i + 1)))}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	err = passing.Retry(t.Context(), time.Minute, func() error { // The first request starts the coordinators.
		_, err := Describe(t.Context(), client, "g")
		return err
	})
	if !errors.Is(err, kerr.GroupIDNotFound) {
		t.Errorf("describing an unknown group returned %v, want GROUP_ID_NOT_FOUND", err)
	}
	wanted, committed := kadm.TopicsSet{}, kadm.Offsets{}
	wanted.Add("t")
	for _, test := range []struct {
		moment time.Time
		choose func(Place) int64
		want   int64
	}{
		{time.Time{}, func(Place) int64 { return 1000 }, 5},
		{time.Time{}, func(p Place) int64 { return p.Committed - 100 }, 0},
		{time.UnixMilli(2500), func(p Place) int64 { return p.At }, 2},
	} {
		next, err := Next(t.Context(), client, committed, wanted, test.moment, func(p Place) (int64, error) { return test.choose(p), nil })
		if err != nil {
			t.Fatal(err)
		}
		if err := Commit(t.Context(), client, Group{Group: "g"}, next); err != nil {
			t.Fatal(err)
		}
		g, err := Describe(t.Context(), client, "g")
		if err != nil {
			t.Fatal(err)
		}
		rows, err := Progress(t.Context(), client, g)
		if err != nil || len(rows) != 1 || rows[0].Current != test.want || rows[0].Lag != 5-test.want {
			t.Errorf("Progress = %+v, %v, want one row at offset %d", rows, err, test.want)
		}
		if committed, err = Committed(t.Context(), client, g); err != nil {
			t.Fatal(err)
		}
	}
	refused := errors.New("no")
	if _, err := Next(t.Context(), client, committed, wanted, time.Time{}, func(Place) (int64, error) { return 0, refused }); !errors.Is(err, refused) {
		t.Errorf("Next returned %v, want the error of its callback", err)
	}
	if listed, err := List(t.Context(), client); err != nil || len(listed) != 1 || listed[0].Group != "g" || listed[0].Type == "" {
		t.Errorf("List = %+v, %v, want only group g, with a type", listed, err)
	}
}

// startReadingAtMost starts a cluster, and a client that reads responses of at most limit bytes.
func startReadingAtMost(t *testing.T, limit int32) *kgo.Client {
	c := brokertest.Start(t, brokertest.InMemory(), brokertest.Topic("t", 20))
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.Dialer(c.Dial), kgo.FetchMaxBytes(limit), kgo.BrokerMaxReadBytes(limit))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return client
}

func TestListExceedsTheLimitOfAResponse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const count = 320
		client := startReadingAtMost(t, 9<<20)
		for i := range count {
			join := kmsg.NewPtrJoinGroupRequest()
			join.Group, join.ProtocolType, join.InstanceID = fmt.Sprintf("g%03d", i), strings.Repeat("p", 32767), new("static")
			join.SessionTimeoutMillis, join.Protocols = 1_800_000, []kmsg.JoinGroupRequestProtocol{{Name: "range"}}
			if resp, err := join.RequestWith(t.Context(), client); err != nil || resp.ErrorCode != 0 {
				t.Fatalf("joining group %d: %+v, %v", i, resp, err)
			}
		}
		if _, err := kadm.NewClient(client).ListGroups(t.Context()); err == nil {
			t.Error("one response holds all groups, want it too large")
		}
		listed, err := List(t.Context(), client)
		if err != nil || len(listed) != count {
			t.Fatalf("got %d groups and the error %v, want %d", len(listed), err, count)
		}
		for i, g := range listed {
			if want := fmt.Sprintf("g%03d", i); g.Group != want {
				t.Fatalf("group %d is %s, want %s", i, g.Group, want)
			}
		}
	})
}

func TestGroupWithOversizedOffsetsFailsAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client := startReadingAtMost(t, 50_000)
		partitions := map[string]int32{"a": 8, "b": 8, "bad": 20, "c": 1}
		for group, count := range partitions {
			var offsets kadm.Offsets
			for index := range count {
				offsets.Add(kadm.Offset{Topic: "t", Partition: index, At: 1, Metadata: strings.Repeat("m", 4000)})
			}
			if err := kadm.NewClient(client).CommitAllOffsets(t.Context(), group, offsets); err != nil {
				t.Fatal(err)
			}
		}
		fetched := FetchOffsets(t.Context(), client, []string{"a", "b", "bad", "c"})
		for group, count := range partitions {
			got := fetched[group]
			if group == "bad" && !passing.IsRejection(got.Err) || group != "bad" && len(got.Fetched["t"]) != int(count) {
				t.Errorf("group %s: got %d offsets and the error %v, want only the group bad rejected", group, len(got.Fetched["t"]), got.Err)
			}
		}
	})
}

func TestAnOfflinePartitionHidesOnlyItsOwnLag(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, c := t.Context(), brokertest.Start(t, brokertest.InMemory(), brokertest.Nodes(3), brokertest.Set("offsets.topic.num.partitions", "1"))
		client, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.Dialer(c.Dial), kgo.RecordPartitioner(kgo.ManualPartitioner()))
		testutil.Must(t, err)
		defer client.Close()
		admin := kadm.NewClient(client)
		testutil.Must(t, admintest.CreateTopic(ctx, client, admintest.Topic("t", 3, 1)))
		time.Sleep(time.Second)
		testutil.Must(t, client.ProduceSync(ctx, &kgo.Record{Topic: "t"}).FirstErr())
		var offsets kadm.Offsets
		for index, group := range []string{"healthy", "affected"} {
			offsets.AddOffset("t", int32(index), 0, -1)
			testutil.Must(t, admin.CommitAllOffsets(ctx, group, offsets))
		}
		testutil.Must(t, c.Leader("t", 1).Shutdown())
		time.Sleep(30 * time.Second)
		listed, err := List(ctx, client)
		testutil.Must(t, err)
		rows, err := ProgressOfAll(ctx, client, listed)
		if err != nil || TotalLag(rows["healthy"]) != 1 || TotalLag(rows["affected"]) != -1 || rows["affected"][0].Lag != 1 {
			t.Errorf("got %+v and the error %v, want a lag of 1 in t-0, and an unknown one in t-1", rows, err)
		}
	})
}

func TestShareGroupOffsetsFollowTheCoordinator(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := brokertest.Start(t, brokertest.InMemory(), brokertest.Nodes(3), brokertest.Topic("t", 1), brokertest.Set("offsets.topic.num.partitions", "1"))
		client, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.Dialer(c.Dial))
		testutil.Must(t, err)
		defer client.Close()
		g := Group{Group: "g", Type: Share}
		commit := func() error { return Commit(t.Context(), client, g, kadm.OffsetsList{{Topic: "t"}}.Offsets()) }
		remove := func() error {
			_, err := DeleteOffsets(t.Context(), client, g, kadm.TopicsSet{"t": {0: {}}})
			return err
		}
		for _, change := range []func() error{commit, commit, remove} {
			testutil.Must(t, passing.Retry(t.Context(), 20*time.Second, change))
			coordinator := c.Leader("__consumer_offsets", 0)
			testutil.Must(t, coordinator.Shutdown())
			testutil.Must(t, coordinator.Start())
			time.Sleep(10 * time.Second)
		}
	})
}

// Kafka 3.9 with ZooKeeper advertises ConsumerGroupDescribe, and rejects it.
func TestDescribeFindsClassicGroupWithoutConsumerProtocol(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := brokertest.Start(t, brokertest.InMemory(), brokertest.Topic("t", 1))
		client, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.Dialer(c.Dial))
		testutil.Must(t, err)
		defer client.Close()
		offsets := kadm.Offsets{}
		offsets.AddOffset("t", 0, 0, -1)
		testutil.Must(t, passing.Retry(t.Context(), time.Minute, func() error { return kadm.NewClient(client).CommitAllOffsets(t.Context(), "g", offsets) }))
		c.Inject(brokertest.Fault{Key: kmsg.ConsumerGroupDescribe, Respond: func(r kmsg.Request) kmsg.Response {
			resp := r.ResponseKind().(*kmsg.ConsumerGroupDescribeResponse)
			resp.Groups = []kmsg.ConsumerGroupDescribeResponseGroup{{Group: "g", ErrorCode: kerr.UnsupportedVersion.Code}}
			return resp
		}})
		if g, err := Describe(t.Context(), client, "g"); err != nil || g.Type != "Classic" {
			t.Errorf("got %+v and error %v, want a classic group", g, err)
		}
	})
}

func TestBlockagesNameANodeThatDoesNotRespond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := brokertest.Start(t, brokertest.InMemory(), brokertest.Topic("t", 1))
		client, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.Dialer(c.Dial))
		testutil.Must(t, err)
		defer client.Close()
		c.Inject(brokertest.Fault{Key: kmsg.DescribeLogDirs, Delay: 2 * adviceTimeout})
		got := Blockages(t.Context(), client, Group{Group: "g", Type: Share}, []Row{{Topic: "t", Lag: 1}})
		if want := "node 1 has not reported"; len(got) != 1 || !strings.HasPrefix(got[0], want) {
			t.Errorf("got the reasons %q, want one that starts with %q", got, want)
		}
	})
}
