package config

// Mirrors configures which other clusters this cluster mirrors.
type Mirrors struct {
	Files []string // one properties file per source cluster
}

var mirrorsKeys = table(func(m *Mirrors) []Key {
	return []Key{
		{Name: "mirror.files", Field: &m.Files, Type: List, Default: "", Importance: Low, Agreement: Own, WhenSet: true,
			Doc: "Properties files, one for each cluster whose topics are mirrored to this one. Each holds Kafka's client keys for the source, including bootstrap.servers, and mirror.topics, mirror.exclude, mirror.groups and mirror.accept.open.target, as for `odradek mirror`. Every node needs the same files; one node does the copying, and another takes over if it fails. Not one of Kafka's keys."},
	}
})
