package restore

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/config"
)

// A restore of a whole cluster records its progress in two of the target's notes (config.Notes).
// Clients of the lost cluster may still be running. RestoreRunning keeps them from automatically
// creating the topics that are about to be restored. RestoreSource lets a rerun continue although
// the target is no longer empty.

// unfinishedRestore returns the source of the restore that the cluster has not completed, or "".
func unfinishedRestore(ctx context.Context, client *kgo.Client) (source string, err error) {
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeBroker, ConfigNames: []string{config.RestoreSource}}}
	err = retryRequest(ctx, func() error {
		resp, err := req.RequestWith(ctx, client)
		if err != nil {
			return err
		}
		if len(resp.Resources) != 1 {
			return errIncompleteResponse
		}
		for _, entry := range resp.Resources[0].Configs {
			if entry.Name == config.RestoreSource && entry.Value != nil {
				source = *entry.Value
			}
		}
		return responseError(resp.Resources[0].ErrorCode, resp.Resources[0].ErrorMessage)
	})
	return source, err
}

// setNotes changes notes of the target. A nil value removes one.
func (p *Plan) setNotes(ctx context.Context, client *kgo.Client, notes ...note) error {
	if !p.recordsProgress {
		return nil
	}
	for i := range notes {
		if notes[i].Value == nil {
			notes[i].Op = kmsg.IncrementalAlterConfigOpDelete
		}
	}
	return alterConfigs(ctx, client, kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeBroker, Configs: notes}, false)
}

type note = kmsg.IncrementalAlterConfigsRequestResourceConfig

func (p *Plan) recordStart(ctx context.Context, client *kgo.Client) error {
	return p.setNotes(ctx, client, note{Name: config.RestoreSource, Value: new(p.Source.String())}, note{Name: config.RestoreRunning, Value: new("true")})
}
