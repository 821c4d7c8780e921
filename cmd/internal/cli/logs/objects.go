package logs

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"odradek/broker/env"
	"odradek/broker/env/osenv"
	"odradek/broker/inspect"
	"odradek/broker/tier/backup"
	"odradek/broker/tier/format"
)

// objectFiles returns the inputs for path if it is an object of a store, or a directory with such
// objects and no files of a node. The inputs report any errors in accessing path.
func objectFiles(path string) (inputs []input) {
	isNode := false
	_ = filepath.WalkDir(path, func(file string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return nil
		}
		name, isObject := format.ParseName(entry.Name())
		switch suffix := filepath.Ext(file); {
		case isObject && suffix == format.LogSuffix:
			inputs = append(inputs, segmentFile{file, name.Number})
		case isObject || suffix == format.ManifestSuffix || suffix == backup.Suffix:
			inputs = append(inputs, documentFile(file))
		case suffix == format.LogSuffix || entry.Name() == "meta.properties":
			isNode = true
			return fs.SkipAll
		}
		return nil
	})
	if isNode {
		return nil
	}
	return inputs
}

// documentFile is a downloaded index, manifest, page or backup.
type documentFile string

func (f documentFile) String() string { return string(f) }

// content returns the document's JSON.
func (f documentFile) content() (json.RawMessage, error) {
	content, err := env.ReadFile(osenv.ReadOnlyDisk(), string(f), format.DocumentBytesMax)
	if err != nil {
		return nil, err
	}
	var body json.RawMessage
	suffix := filepath.Ext(string(f))
	switch err = format.DecodeDocument(suffix[1:], content, &body); {
	case err != nil:
	case suffix == format.IndexSuffix:
		_, err = format.DecodeIndex(content)
	case suffix == backup.Suffix:
		_, err = backup.Decode(content)
	}
	return body, err
}

// document is the dump of a documentFile.
type document struct{ json.RawMessage }

func (d document) String() string {
	var indented bytes.Buffer
	_ = json.Indent(&indented, d.RawMessage, "", "  ") // it has been parsed
	return indented.String()
}

func (f documentFile) dump(_ inspect.DumpOptions, emit func(inspect.Item) error) error {
	body, err := f.content()
	if err != nil && !errors.Is(err, format.ErrCorrupt) {
		return fmt.Errorf("%s: %w", f, err)
	}
	if err := emit(inspect.Title{File: string(f)}); err != nil {
		return err
	}
	if err != nil {
		return emit(inspect.Text{Text: "damaged: " + err.Error()})
	}
	return emit(document{body})
}

func (f documentFile) verify() (*inspect.Report, error) {
	report := newReport()
	body, err := f.content()
	if report.Files, report.Bytes = 1, int64(len(body)); errors.Is(err, format.ErrCorrupt) {
		report.Problems = append(report.Problems, problemOf(string(f), err.Error()))
	} else if err != nil {
		return nil, fmt.Errorf("%s: %w", f, err)
	}
	return report, nil
}

func (f documentFile) stat(emit func(inspect.Item) error) error {
	return emit(inspect.Text{Text: string(f) + ": no records (odradek log dump shows its content)"})
}

// segmentFile is a downloaded .log object.
type segmentFile struct {
	name string
	base int64
}

func (f segmentFile) String() string { return f.name }

func (f segmentFile) with(use func(inspect.Segment) error) error {
	file, err := osenv.ReadOnlyDisk().Open(f.name, 0)
	if err != nil {
		return err
	}
	defer file.Close()
	return use(file)
}

func (f segmentFile) dump(o inspect.DumpOptions, emit func(inspect.Item) error) error {
	return f.with(func(s inspect.Segment) error {
		if err := emit(inspect.Title{File: f.name}); err != nil {
			return err
		}
		return inspect.DumpSegment(s, f.name, f.base, o, emit)
	})
}

func (f segmentFile) stat(emit func(inspect.Item) error) error {
	return f.with(func(s inspect.Segment) error {
		stat, err := inspect.StatSegment(s, f.name, f.base)
		if err != nil {
			return err
		}
		return emit(stat)
	})
}

func (f segmentFile) verify() (*inspect.Report, error) {
	report := newReport()
	report.Files = 1
	return report, f.with(func(s inspect.Segment) (err error) {
		if report.Bytes, err = s.Size(); err != nil {
			return err
		}
		if err := f.verifyBatches(s, report); err != nil {
			return err
		}
		return f.verifyChunks(s, report)
	})
}

// verifyBatches checks the CRCs of the batches, and that their offsets increase.
func (f segmentFile) verifyBatches(s inspect.Segment, report *inspect.Report) error {
	number, last := 0, int64(-1)
	return inspect.DumpSegment(s, f.name, f.base, inspect.DumpOptions{}, func(item inspect.Item) error {
		b, isBatch := item.(inspect.Batch)
		problem := inspect.Problem{File: f.name, Batch: number, Position: b.Position, Offset: b.BaseOffset, What: b.Error}
		switch {
		case number == 0: // the heading
		case !isBatch:
			report.Problems = append(report.Problems, problemOf(f.name, item.String()))
		case !b.Valid:
			report.Problems = append(report.Problems, problem)
		case b.BaseOffset <= last || b.LastOffset < f.base:
			problem.What = fmt.Sprintf("the offsets are not after %d", max(last, f.base-1))
			report.Problems = append(report.Problems, problem)
		default:
			last, report.Batches, report.Records = b.LastOffset, report.Batches+1, report.Records+int64(b.Count)
		}
		number++
		return nil
	})
}

// verifyChunks compares the file with the checksums in its index, if that is in the same directory.
// Unlike the batches' CRCs, they cover offsets and leader epochs, and show a truncation.
func (f segmentFile) verifyChunks(s inspect.Segment, report *inspect.Report) error {
	name := strings.TrimSuffix(f.name, format.LogSuffix) + format.IndexSuffix
	content, err := env.ReadFile(osenv.ReadOnlyDisk(), name, format.DocumentBytesMax)
	var index *format.Index
	if err == nil {
		index, err = format.DecodeIndex(content)
	}
	if err != nil {
		report.Notes = append(report.Notes, problemOf(f.name, fmt.Sprintf("not compared with its index: %v", err)))
		return nil
	}
	var indexed int64
	for _, c := range index.Chunks {
		sum := crc32.New(crc32.MakeTable(crc32.Castagnoli))
		if _, err := io.Copy(sum, io.NewSectionReader(s, c.Position, c.Size)); err != nil {
			return err
		}
		explained := func(p inspect.Problem) bool { return p.Position >= c.Position && p.Position < c.Position+c.Size }
		if indexed += c.Size; sum.Sum32() != c.Checksum && !slices.ContainsFunc(report.Problems, explained) {
			report.Problems = append(report.Problems, inspect.Problem{File: f.name, Position: c.Position, Offset: -1, What: fmt.Sprintf("%d bytes do not match the checksum in the index", c.Size)})
		}
	}
	if indexed != report.Bytes {
		report.Problems = append(report.Problems, problemOf(f.name, fmt.Sprintf("it has %d bytes, but its index covers %d", report.Bytes, indexed)))
	}
	return nil
}
