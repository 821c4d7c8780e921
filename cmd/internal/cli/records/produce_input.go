package records

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"math"
	"os"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/base/textfile"
	"odradek/broker/protocol/recordsize"
	"odradek/cmd/internal/cli/cmdutil"
	"odradek/cmd/internal/cli/remote"
	"odradek/internal/admin/recordtext"
)

// lineExpansionMax bounds how much longer than its record a line can be, given JSON's escapes.
const lineExpansionMax = 8

// lineBytesMax returns the length from which no line can be written, and the error for a longer one.
func (p *lineProducer) lineBytesMax() (int, error) {
	// Compression and schemas can shrink a line by any factor.
	if most := lineExpansionMax*int64(p.limit.Bytes) + 64<<10; p.limit.Bytes > 0 && p.codec == "none" && p.encoders == nil && most < recordsize.Max {
		return int(most), remote.Reword(kerr.MessageTooLarge, fmt.Sprintf("%s: the line has more than %d bytes, which exceeds %s", kerr.MessageTooLarge.Message, most, p.limit))
	}
	return recordsize.Max, fmt.Errorf("the line exceeds this command's limit of %d bytes", recordsize.Max)
}

// newLineScanner returns a scanner for lines of up to bytesMax bytes.
func newLineScanner(input io.Reader, bytesMax int) *bufio.Scanner {
	// A terminal sends no byte order mark, and waiting for one would delay a short first line.
	if file, ok := input.(*os.File); !ok || !cmdutil.IsTerminal(file) {
		input = textfile.NewDataReader(input)
	}
	lines := bufio.NewScanner(input)
	lines.Buffer(make([]byte, min(bytesMax, 1<<20)), bytesMax)
	// bufio.ScanLines alone would search a long line again after each read.
	searched := 0
	lines.Split(func(data []byte, atEOF bool) (int, []byte, error) {
		if !atEOF && bytes.IndexByte(data[searched:], '\n') < 0 {
			searched = len(data)
			return 0, nil, nil
		}
		searched = 0
		return bufio.ScanLines(data, atEOF)
	})
	return lines
}

// checkPartitions fails if the input is a file of JSON records that names a partition which the topic
// lacks. The import would otherwise stop in the middle, and its repetition would duplicate records.
func (p *lineProducer) checkPartitions(input io.Reader) error {
	file, ok := input.(*os.File)
	if !ok || !isRegularFile(file) || p.input != "json" || p.repartition {
		return nil
	}
	start, err := file.Seek(0, io.SeekCurrent)
	if err != nil {
		return err
	}
	bytesMax, _ := p.lineBytesMax()
	lines := newLineScanner(io.NewSectionReader(file, start, math.MaxInt64-start), bytesMax)
	for number := 1; lines.Scan(); number++ { // Other faults of a line are reported when it is written.
		if err := p.checkPartition(recordtext.PartitionOf(lines.Bytes())); err != nil {
			return fmt.Errorf("line %d: %w; nothing was written", number, err)
		}
	}
	return nil
}

func (p *lineProducer) checkPartition(partition int32) error {
	if int(partition) >= p.partitions || partition < recordtext.AnyPartition {
		return fmt.Errorf("partition %d: topic %s has partitions 0 to %d; with --partition -1, one is chosen by key", partition, p.topic, p.partitions-1)
	}
	return nil
}
