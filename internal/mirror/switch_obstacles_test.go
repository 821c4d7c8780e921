package mirror_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
	"odradek/internal/mirror"
)

// setRejectedValue gives the source a setting that the target rejects.
func (m migration) setRejectedValue() {
	m.target.Inject(brokertest.Fault{Key: kmsg.IncrementalAlterConfigs, Match: func(r kmsg.Request) bool {
		return r.(*kmsg.IncrementalAlterConfigsRequest).Resources[0].Configs[0].Name == "segment.ms"
	}, Respond: func(r kmsg.Request) kmsg.Response {
		resp := brokertest.ErrorResponse(r, kerr.InvalidConfig).(*kmsg.IncrementalAlterConfigsResponse)
		resp.Resources[0].ErrorMessage = new("segment.ms is too small")
		return resp
	}})
	m.source.check(m.source.admin.AlterTopicConfigs(m.t.Context(), []kadm.AlterConfig{{Name: "segment.ms", Value: new("70000")}}, "orders"))
}

func TestPlanListsRejectedSettingsAndOldRecords(t *testing.T) {
	inMigration(t, features{}, features{}, func(t *testing.T, m migration) {
		m.setRejectedValue()
		testutil.Must(t, m.source.CreateTopic("ancient", 1))
		m.wantWritable(m.source, "ancient", true)
		m.serveOldRecords(0)
		m.wantPlanned("rejects segment.ms=70000 of topic orders", "can't be copied (ancient-0)")
	})
}

func TestSwitchChecksSettingsAgainBeforeItStopsProducers(t *testing.T) {
	inMigration(t, features{}, features{}, func(t *testing.T, m migration) {
		_, err := m.execute(mirror.SwitchOptions{}, func(step int) {
			if step == 1 {
				m.setRejectedValue()
			}
		})
		if got := fmt.Sprint(err); !strings.Contains(got, "segment.ms") || !strings.Contains(got, "has not started") {
			t.Errorf("got the error %v, want a switch that does not start because of segment.ms", err)
		}
	})
}

// wantPlanned expects that the plan of a switch has problems with the given texts.
func (m migration) wantPlanned(texts ...string) {
	m.t.Helper()
	link, err := mirror.Open(m.t.Context(), mirror.Options{Source: m.source.options(), Target: m.target.options(), Selection: selection(m.t, ".*"), AcceptOpenTarget: m.target.acceptsOpen})
	testutil.Must(m.t, err)
	defer link.Close()
	s, err := link.PlanSwitch(m.t.Context(), mirror.SwitchOptions{Wait: time.Second})
	testutil.Must(m.t, err)
	for _, want := range texts {
		if !strings.Contains(fmt.Sprint(s.Problems), want) {
			m.t.Errorf("the plan has the problems %q, want %q", s.Problems, want)
		}
	}
}

// serveOldRecords makes the source return records of Kafka 0.10 from an offset on.
func (m migration) serveOldRecords(from int64) {
	m.source.Inject(brokertest.Fault{Key: kmsg.Fetch, Match: func(r kmsg.Request) bool {
		topics := r.(*kmsg.FetchRequest).Topics
		return len(topics) > 0 && topics[0].Partitions[0].FetchOffset >= from
	}, Respond: func(r kmsg.Request) kmsg.Response {
		resp, asked := r.ResponseKind().(*kmsg.FetchResponse), r.(*kmsg.FetchRequest).Topics[0]
		part := kmsg.NewFetchResponseTopicPartition()
		part.Partition, part.RecordBatches = asked.Partitions[0].Partition, (&kmsg.MessageV1{MessageSize: 22, Magic: 1}).AppendTo(nil)
		resp.Topics = []kmsg.FetchResponseTopic{{Topic: asked.Topic, TopicID: asked.TopicID, Partitions: []kmsg.FetchResponseTopicPartition{part}}}
		return resp
	}})
}

func TestPlanListsOldRecordsAfterNewerOnes(t *testing.T) {
	inMigration(t, features{}, features{}, func(t *testing.T, m migration) {
		testutil.Must(t, m.source.CreateTopic("downgraded", 1))
		m.wantWritable(m.source, "downgraded", true)
		m.copyOnce()
		m.wantWritable(m.source, "downgraded", true)
		m.serveOldRecords(1)
		m.wantPlanned("can't be copied (downgraded-0)")
	})
}

func TestPlanListsRejectedSettingsOfTopicWithoutMirror(t *testing.T) {
	inMigration(t, features{}, features{}, func(t *testing.T, m migration) {
		testutil.Must(t, m.source.CreateTopic("prices", 1, "segment.ms=70000"))
		m.target.Inject(brokertest.Fault{Key: kmsg.CreateTopics, Error: kerr.InvalidConfig, Match: func(r kmsg.Request) bool {
			return slices.ContainsFunc(r.(*kmsg.CreateTopicsRequest).Topics[0].Configs, func(c kmsg.CreateTopicsRequestTopicConfig) bool { return c.Name == "segment.ms" })
		}})
		m.wantPlanned("rejects the settings of topic prices")
	})
}

func TestPlanListsMirrorsThatCannotMatchTheirSource(t *testing.T) {
	inMigration(t, features{}, features{}, func(t *testing.T, m migration) {
		// A topic can lose records only while it is no mirror.
		sources, err := mirror.Mirrors(t.Context(), m.target.client, selection(t, "orders"))
		testutil.Must(t, err)
		m.target.check(m.target.admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Op: kadm.DeleteConfig, Name: "mirror.source"}}, "orders"))
		time.Sleep(time.Second)
		m.target.trimBefore("orders", 1)
		m.target.setConfig("orders", "mirror.source", sources["orders"])
		m.target.check(m.target.admin.UpdatePartitions(t.Context(), 3, "orders"))
		time.Sleep(time.Second) // until the new partition has a leader
		m.wantPlanned("has 2 partitions at the source and 3 at the target", "starts at offset 0 at the source and at 1 at the target")
	})
}
