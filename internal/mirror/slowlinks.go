package mirror

import (
	"context"
	"net"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/silence"
)

// forSlowLinks returns the options, changed so that a request times out only while no data
// moves. Otherwise a full fetch response would have to arrive within about ten seconds.
func forSlowLinks(options []kgo.Opt) []kgo.Opt {
	client, err := kgo.NewClient(options...)
	if err != nil {
		return options // The caller's client reports the error.
	}
	defer client.Close()
	dial := client.OptValue(kgo.Dialer).(func(context.Context, string, string) (net.Conn, error))
	return append(slices.Clip(options), kgo.DialTLSConfig(nil), kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return silence.SlideDeadlines(conn), nil
	}))
}
