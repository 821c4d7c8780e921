package mirror_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/brokertest"
	"odradek/internal/base/testutil"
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
		m.source.Inject(brokertest.Fault{Key: kmsg.Fetch, Respond: func(r kmsg.Request) kmsg.Response {
			resp, asked := r.ResponseKind().(*kmsg.FetchResponse), r.(*kmsg.FetchRequest).Topics[0]
			part := kmsg.NewFetchResponseTopicPartition()
			part.RecordBatches = (&kmsg.MessageV1{MessageSize: 22, Magic: 1}).AppendTo(nil)
			resp.Topics = []kmsg.FetchResponseTopic{{Topic: asked.Topic, TopicID: asked.TopicID, Partitions: []kmsg.FetchResponseTopicPartition{part}}}
			return resp
		}})
		link, err := mirror.Open(t.Context(), mirror.Options{Source: m.source.options(), Target: m.target.options(), Selection: selection(t, ".*")})
		testutil.Must(t, err)
		defer link.Close()
		s, err := link.PlanSwitch(t.Context(), mirror.SwitchOptions{Wait: time.Second})
		testutil.Must(t, err)
		for _, want := range []string{"rejects segment.ms=70000 of topic orders", "can't be copied (ancient-0)"} {
			if !strings.Contains(fmt.Sprint(s.Problems), want) {
				t.Errorf("the plan has the problems %q, want %q", s.Problems, want)
			}
		}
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
