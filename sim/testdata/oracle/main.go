// Command oracle replays random request sequences in a simulation, and compares the responses with
// those recorded from Apache Kafka. An app starts with an empty disk, so its arguments are the
// recording's name and its content in base64.
package main

import (
	"context"
	"encoding/base64"
	"net"
	"testing/fstest"

	"odradek/sim/app"
	"odradek/sim/vectors"
)

func main() { app.Main(run) }

func run(ctx context.Context, a *app.App) error {
	content, err := base64.StdEncoding.DecodeString(a.Args[1])
	if err != nil {
		return err
	}
	dial := func(ctx context.Context) (net.Conn, error) { return a.Dial(ctx, "tcp", a.Seeds[0]) }
	report, err := vectors.RunDrawn(ctx, dial, fstest.MapFS{a.Args[0]: {Data: content}}, 1)
	if err != nil {
		return err
	}
	a.Always("the answers are Kafka's", len(report.Differences) == 0, report.Differences)
	a.Always("thousands of answers are compared", report.Steps >= 3000, report.Steps)
	return nil
}
