package vectors

import "fmt"

// listOffsetsByTime looks up timestamps in a log with out-of-order timestamps, with and without
// compression, and before and after records are deleted.
func listOffsetsByTime(p *player) {
	for _, codec := range []string{"", "gzip"} {
		name := "offsets-by-time" + codec
		p.setUpTopic(name, 1)
		laters := []int64{100, 50, 200, 0, 200}
		for _, later := range laters {
			b := batch{records: 3, producer: -1, epoch: -1, sequence: -1, codec: codec, later: later}
			p.do("fill", 9, p.produceRequest(-1, part{name, 0, b.bytes()}))
		}
		lookUp := func(when string, start int64) {
			for _, v := range []int16{1, 11} {
				for _, later := range []int64{0, 3, 50, 53, 100, 103, 199, 203} {
					p.do(fmt.Sprintf("%s, time %d", when, later), v, listOffsetsRequest(name, 0, recordTime+later))
				}
				// Beyond offset 8, the reference returns a deleted record.
				if v >= 7 && start <= 8 {
					p.do(when+", max timestamp", v, listOffsetsRequest(name, 0, -3))
				}
			}
		}
		lookUp("whole"+codec, 0)
		for _, start := range []int64{1, 3, 7, 8, 14, 15} {
			p.do("delete", 2, deleteRecordsRequest(deletion{name, 0, start}))
			lookUp(fmt.Sprintf("from %d%s", start, codec), start)
		}
	}
}
