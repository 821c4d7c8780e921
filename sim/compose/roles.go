package compose

import (
	"cmp"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"odradek/chaos"
)

// A role is what becomes of a Compose service.
type role int

const (
	dependency role = iota
	service
	job    // runs to completion before another starts
	broker // or one of Kafka's scripts
	registry
	tool // ZooKeeper, or a user interface
)

// These match the last element of an image's name.
var (
	brokerImage = regexp.MustCompile(`^(kafka(-native)?|cp-(enterprise-)?kafka|cp-server|confluent-local|redpanda|odradek)$`)
	toolImage   = regexp.MustCompile(`zookeeper|control-center|pgadmin|^(kafka|debezium|schema-registry).*-(ui|manager|exporter)$|^(akhq|kafdrop|kowl|console|adminer|kibana|grafana|prometheus)$`)
	storeImage  = regexp.MustCompile(`^(?:example-)?([a-z]+)(?:-server|-\d+)?$`)
)

// storePorts holds the ports of common dependencies, which Compose files often do not mention.
var storePorts = map[string]int{
	"postgres": 5432, "postgresql": 5432, "postgis": 5432, "timescaledb": 5432, "mysql": 3306, "mariadb": 3306, "redis": 6379, "valkey": 6379,
	"mongo": 27017, "mongodb": 27017, "cassandra": 9042, "elasticsearch": 9200, "opensearch": 9200, "clickhouse": 8123, "minio": 9000,
}

// An entry is a Compose service.
type entry struct {
	types.ServiceConfig
	role role
	name string // in the services file
	port int    // 0 if it is unknown
}

// entries holds those of a project, each after those on which it depends.
type entries []*entry

func newEntries(project *types.Project) (all entries) {
	added := map[string]bool{}
	var add func(name string)
	add = func(name string) {
		if s, enabled := project.Services[name]; enabled && !added[name] {
			added[name] = true
			for _, other := range slices.Sorted(maps.Keys(s.DependsOn)) {
				add(other)
			}
			all = append(all, &entry{ServiceConfig: s, name: validName(project, name)})
		}
	}
	for _, name := range project.ServiceNames() {
		add(name)
	}
	for _, e := range all {
		e.recognize()
	}
	for _, e := range all {
		all.classify(e)
	}
	return all
}

// validName returns a name that a services file allows.
func validName(project *types.Project, name string) string {
	name = strings.ToLower(strings.ReplaceAll(name, ".", "-"))
	_, likeInstance := project.Services[name[:max(0, strings.LastIndex(name, "-"))]]
	app := chaos.App{Services: []chaos.Service{{Name: name, Instances: 1}}}
	if likeInstance && strings.HasSuffix(strings.TrimRight(name, "0123456789"), "-") || app.Validate() != nil {
		return "my-" + name
	}
	return name
}

// recognize sets the role or the port of a well-known image.
func (e *entry) recognize() {
	image, _, _ := strings.Cut(strings.ReplaceAll(path.Base(e.Image), "@", ":"), ":")
	switch store := storeImage.FindStringSubmatch(image); {
	case e.advertised() != "" || brokerImage.MatchString(image):
		e.role = broker
	case strings.HasSuffix(image, "schema-registry"):
		e.role = registry
	case e.Build == nil && toolImage.MatchString(image):
		e.role = tool
	case store != nil:
		e.port = storePorts[store[1]]
	}
}

// classify sets the role and the port of any other entry. One that is built from source or uses the
// brokers is under test.
func (all entries) classify(e *entry) {
	usesBrokers := slices.ContainsFunc(all, func(other *entry) bool {
		_, depends := e.DependsOn[other.Name]
		return other.role == broker && (depends || e.portUsedAt(other) != 0)
	})
	switch {
	case e.role != dependency:
		return
	case slices.ContainsFunc(all, func(other *entry) bool {
		return other.DependsOn[e.Name].Condition == types.ServiceConditionCompletedSuccessfully
	}):
		e.role = job
	case e.port == 0 && (e.Build != nil || usesBrokers):
		e.role = service
	}
	for _, other := range all {
		e.port = cmp.Or(other.portUsedAt(e), e.port)
	}
	for _, p := range e.Ports {
		e.port = cmp.Or(e.port, int(p.Target))
	}
	for _, text := range e.Expose {
		port, _ := strconv.Atoi(text) // a range does not count
		e.port = cmp.Or(e.port, port)
	}
}

// variables returns the environment, including that of its env_file.
func (e *entry) variables() map[string]string { return e.Environment.ToMapping() }

// settings returns all texts that may contain addresses.
func (e *entry) settings() string {
	return strings.Join(slices.Concat([]string(e.Entrypoint), e.Command, slices.Sorted(maps.Values(e.variables()))), " ")
}

func (e *entry) advertised() string {
	return cmp.Or(e.variables()["KAFKA_ADVERTISED_LISTENERS"], e.variables()["KAFKA_CFG_ADVERTISED_LISTENERS"])
}
