package benchmark

import (
	"testing"

	"odradek/bench/compare"
	"odradek/cmd/internal/cli/clitest"
)

func TestInputFilesInAnyEncoding(t *testing.T) {
	clitest.CheckEncodings(t, "{\"name\": \"ä\",\n\"records\": 5}\n", func(name string) (any, error) {
		return (&benchOptions{workload: name}).readWorkload()
	})
	clitest.CheckEncodings(t, "{\"moves\": [{\"at\": \"1s\"}],\n\"after\": \"1s\"}\n", func(name string) (any, error) {
		return (&benchOptions{faults: name}).loadFaults()
	})
	clitest.CheckEncodings(t, "{\"command\": \"ä\",\n\"produce\": {\"records\": 3}}\n", compare.ReadResult)
	clitest.CheckEncodings(t, "1.5\n2\n", compare.ReadFigures)
}
