package services

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"odradek/broker/base/yamlfile"
	"odradek/chaos"
)

// fileBytesMax limits the size of a services file. Records belong in files of their own.
const fileBytesMax = 1 << 20

// Read reads and validates a services file and its files of input records. An error starts with the
// file and the line.
func Read(name string) (*File, error) {
	return read(name, func(name string) (io.ReadCloser, error) { return os.Open(name) })
}

// An opener opens the files that Read needs.
type opener func(name string) (io.ReadCloser, error)

// readText returns the content of a text file as UTF-8, with lines that end in LF.
func (open opener) readText(name string, bytesMax int) ([]byte, error) {
	file, err := open(name)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return yamlfile.ReadText(name, file, bytesMax)
}

// readBytes returns the content of a file unchanged.
func (open opener) readBytes(name string, bytesMax int) ([]byte, error) {
	file, err := open(name)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	content, err := io.ReadAll(io.LimitReader(file, int64(bytesMax)+1))
	if err == nil && len(content) > bytesMax {
		err = fmt.Errorf("%s: the file is larger than %d bytes", name, bytesMax)
	}
	return content, err
}

// A reader builds a File from a YAML document.
type reader struct {
	yamlfile.Document
	open opener
	file File
	// nodes maps the paths in the errors of chaos.App.Validate, such as "topics[2]", to the file.
	nodes   map[string]*yaml.Node
	records int // in the input files that were read
}

func read(name string, open opener) (*File, error) {
	text, err := open.readText(name, fileBytesMax)
	if err != nil {
		return nil, err
	}
	r := &reader{Document: yamlfile.Document{Name: name}, open: open, file: File{Sources: map[string]Source{}}, nodes: map[string]*yaml.Node{}}
	root := r.Parse(text)
	r.rejectMarks(root)
	r.rejectCompose(root)
	sections := r.Fields(root, "the file", "services", "topics", "inputs", "pipelines", "dependencies", "sinks", "requests", "cluster", "checklist")
	for _, e := range r.Entries(sections["services"], "services") {
		r.addService(e)
	}
	if len(r.file.App.Services) == 0 {
		r.Fail(root, "the file must define at least one service under the key services")
	}
	for _, e := range r.Entries(sections["dependencies"], "dependencies") {
		r.addDependency(e)
	}
	for _, e := range r.Entries(sections["sinks"], "sinks") {
		r.addSink(e)
	}
	for _, e := range r.Entries(sections["requests"], "requests") {
		r.addRequests(e)
	}
	r.readCluster(sections["cluster"])
	for _, e := range r.Entries(sections["topics"], "topics") {
		r.addTopic(e)
	}
	for _, n := range r.List(sections["inputs"], "inputs") {
		r.addInput(n)
	}
	for _, n := range r.List(sections["pipelines"], "pipelines") {
		r.addPipeline(n)
	}
	r.validate()
	if r.readChecklist(sections["checklist"]); r.Err != nil {
		return nil, r.Err
	}
	return &r.file, nil
}

// validate checks the values, and reports an error at the line of its entry.
func (r *reader) validate() {
	if r.Err != nil {
		return
	}
	err := r.file.App.Validate()
	if err == nil {
		err = r.file.External.Validate(&r.file.App)
	}
	if err == nil {
		return
	}
	if path, rest, _ := strings.Cut(err.Error(), ": "); r.nodes[path] != nil {
		r.Fail(r.nodes[path], "%s", rest)
	} else {
		r.Err = fmt.Errorf("%s: %w", r.Name, err)
	}
}

// remember records the node of the last entry in one of the app's lists.
func (r *reader) remember(list string, length int, n *yaml.Node) {
	r.nodes[fmt.Sprintf("%s[%d]", list, length-1)] = n
}

// path converts a path in the file to one that is valid in the working directory.
func (r *reader) path(name string) string { return resolvePath(filepath.Dir(r.Name), name) }

// resolvePath returns the path of a name that is absolute, or relative to dir.
func resolvePath(dir, name string) string {
	if filepath.IsAbs(name) {
		return filepath.Clean(name)
	}
	return filepath.Join(dir, name)
}

// programKeys are the keys of both services and dependencies.
var programKeys = []string{"command", "image", "environment", "env_file"}

func (r *reader) addService(e yamlfile.Entry) {
	fields := r.Fields(e.Value, "service "+e.Name, slices.Concat([]string{"package", "instances", "args", "files", "working_dir", "restart"}, programKeys, containerKeys)...)
	source := Source{Command: r.Texts(fields["command"], "command"), Dir: filepath.Dir(r.Name), position: r.Position(e.Key)}
	if name := r.Text(fields["package"], "package"); name != "" {
		source.Package = r.path(name)
	}
	isImage := r.addContainer(e.Name, fields, containerKeys)
	if !isImage && fields["working_dir"] != nil {
		r.setWorkingDir(e.Name, &source, fields["working_dir"])
	}
	if (source.Package != "") == (len(source.Command) > 0 || isImage) {
		r.Fail(e.Key, "service %s must have either a package or a command, or an image", e.Name)
	}
	switch policy := r.Text(fields["restart"], "restart"); policy {
	case "", "on-failure":
	case "always":
		r.file.External.RestartAlways = append(r.file.External.RestartAlways, e.Name)
	default:
		r.Fail(fields["restart"], "restart must be on-failure or always, got %q", policy)
	}
	app := &r.file.App
	app.Services = append(app.Services, chaos.Service{
		Name: e.Name, Instances: r.Number(fields["instances"], "instances", 1), Unmodified: true,
		Args: r.Texts(fields["args"], "args"), Env: r.environment(fields),
	})
	r.file.Sources[e.Name] = source
	r.addFiles(e.Name, fields["files"])
	r.remember("services", len(app.Services), e.Key)
}

func (r *reader) setWorkingDir(service string, source *Source, n *yaml.Node) {
	dir := r.Text(n, "working_dir")
	if source.Dir = dir; dir != "{dir}" {
		source.Dir = r.path(dir)
		if info, err := os.Stat(source.Dir); err != nil || !info.IsDir() {
			r.Fail(n, `working_dir must be "{dir}" or an existing directory, got %q`, source.Dir)
		}
	}
	c := &r.file.External
	if c.WorkingDirs == nil {
		c.WorkingDirs = map[string]string{}
	}
	c.WorkingDirs[service] = filepath.ToSlash(filepath.Clean(dir))
}

func (r *reader) addTopic(e yamlfile.Entry) {
	fields := r.Fields(e.Value, "topic "+e.Name, "partitions", "config")
	app := &r.file.App
	app.Topics = append(app.Topics, chaos.AppTopic{
		Name: e.Name, Partitions: r.Number(fields["partitions"], "partitions", chaos.AppPartitions), Config: r.Settings(fields["config"], "config"),
	})
	r.remember("topics", len(app.Topics), e.Key)
}

// addImpliedTopics adds the topics that only the entry n names.
func (r *reader) addImpliedTopics(n *yaml.Node) {
	app := &r.file.App
	before := len(app.Topics)
	r.file.addImpliedTopics(app)
	for i := before; i < len(app.Topics); i++ {
		r.remember("topics", i+1, n)
	}
}

// listMax limits the number of inputs and of pipelines.
const listMax = 64

func (r *reader) addInput(n *yaml.Node) {
	fields := r.Fields(n, "an input", "topic", "count", "key", "value", "headers", "file", "schema")
	app := &r.file.App
	input := chaos.DefaultInput(r.Text(fields["topic"], "topic"))
	input.Count = r.Number(fields["count"], "count", input.Count)
	if fields["key"] != nil {
		input.Key, input.KeyBase64 = r.TextOrBinary(fields["key"], "key")
	}
	if fields["value"] != nil {
		input.Value, input.ValueBase64 = r.TextOrBinary(fields["value"], "value")
	}
	switch {
	case r.Err != nil:
		return
	case len(app.Inputs) == listMax:
		r.Fail(n, "the file may have at most %d inputs", listMax)
	case input.Topic == "":
		r.Fail(n, "an input must have a topic")
	case fields["file"] != nil && (fields["count"] != nil || fields["key"] != nil || fields["value"] != nil):
		r.Fail(n, "an input with a file cannot have a count, key or value")
	case fields["file"] != nil:
		input = chaos.Input{Topic: input.Topic, Records: r.readRecords(fields["file"])}
	}
	input.Headers = r.Settings(fields["headers"], "headers")
	app.Inputs = append(app.Inputs, input)
	if fields["schema"] != nil {
		r.addSchema(fields["schema"])
	}
	r.remember("inputs", len(app.Inputs), n)
	r.addImpliedTopics(n)
}

// readRecords reads the file of input records that a node names.
func (r *reader) readRecords(n *yaml.Node) []chaos.InputRecord {
	name := r.path(r.Text(n, "file"))
	text, err := r.open.readText(name, chaos.InputBytesMax)
	var records []chaos.InputRecord
	if err == nil {
		records, err = parseRecords(name, text)
	}
	if r.records += len(records); r.records > chaos.InputRecordsMax {
		err = errors.Join(err, errTooManyRecords)
	}
	if err != nil {
		r.Fail(n, "%w", err)
	}
	return records
}

func (r *reader) addPipeline(n *yaml.Node) {
	app := &r.file.App
	for _, pipeline := range r.pipelines(n) {
		if len(app.Pipelines) == listMax {
			r.Fail(n, "the file may have at most %d pipelines", listMax)
		}
		if r.Err != nil {
			return
		}
		app.Pipelines = append(app.Pipelines, pipeline)
		r.remember("pipelines", len(app.Pipelines), n)
		r.addImpliedTopics(n)
	}
}
