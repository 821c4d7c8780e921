package config

// nodeKeys are the keys that fill Node's own fields, and the keys from which Layers.node derives
// fields such as the listeners and directories.
var nodeKeys = table(func(n *Node) []Key {
	return []Key{
		{Name: "node.id", Field: &n.ID, Type: Int, Default: "1", Rule: atLeast(0), Importance: High, Agreement: Own,
			Doc: "The node's id, unique in the cluster."},
		{Name: "process.roles", Type: List, Default: "broker,controller", Rule: oneOf("broker", "controller"), Importance: High, Agreement: Own,
			Doc: "A broker serves clients and stores partitions; a controller votes in the metadata quorum."},
		{Name: "broker.rack", Field: &n.Rack, Type: String, Null: true, Importance: Medium, Agreement: Own,
			Doc: "The rack that the node is in. Replicas are spread over racks."},

		// Data directories.
		{Name: "log.dirs", Type: List, Null: true, Importance: High, Agreement: Own,
			Doc: "Data directories, ideally each on its own disk; log.dir when unset."},
		{Name: "log.dir", Type: List, Default: "/tmp/kafka-logs", Importance: High, Agreement: Own,
			Doc: "Data directory when log.dirs is unset."},
		{Name: "metadata.log.dir", Type: String, Null: true, Importance: High, Agreement: Own,
			Doc: "Directory of the metadata quorum's log; the first of log.dirs when unset."},
		{Name: CordonedDirs, Type: List, Default: "", Importance: Medium, Agreement: Own, Dynamic: true, OneNode: true,
			Doc: "Data directories that get no new replicas. With * for all of them, the controller places no replicas on the node."},
		{Name: "log.dir.reserve.bytes", Field: &n.ReserveBytes, Type: Long, Default: "33554432", Rule: atLeast(0), Importance: Medium, Agreement: Own, Internal: true,
			Doc: "Bytes reserved in each data directory for the node's own files, so that the node keeps running when a full disk rejects records. At most 1/32 of the file system, and at most 1 MiB if space cannot be preallocated. Not one of Kafka's keys."},
		{Name: "open.files.max", Field: &n.OpenFilesMax, Type: Int, Default: "4096", Rule: atLeast(0), Importance: Low, Agreement: Own, Internal: true,
			Doc: "Maximum number of idle sealed segments whose files stay open; at most a quarter of the process's file descriptors. Not one of Kafka's keys."},

		// Listeners and connections.
		{Name: "listeners", Type: List, Default: "PLAINTEXT://:9092", Importance: High, Agreement: Own,
			Doc: "Addresses to listen on, as NAME://host:port. An empty host is all interfaces. If the configuration names no advertised address and no cluster either, odradek serve listens on 127.0.0.1:9092."},
		{Name: "advertised.listeners", Type: List, Null: true, Importance: High, Agreement: Own,
			Doc: "Addresses that are advertised to clients and other nodes; listeners when unset."},
		{Name: "listener.security.protocol.map", Type: String, Default: "SASL_SSL:SASL_SSL,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT", Importance: Low, Agreement: Own,
			Doc: "Security protocol of each listener, as NAME:PROTOCOL."},
		{Name: "inter.broker.listener.name", Type: String, Null: true, Importance: Medium, Agreement: Own,
			Doc: "Listener that nodes use to connect to each other. When unset, it is the one named after security.inter.broker.protocol, or else the first that is not a controller's."},
		{Name: "security.inter.broker.protocol", Type: String, Default: "PLAINTEXT", Rule: oneOf(protocols...), Importance: Medium, Agreement: Own,
			Doc: "Security protocol between nodes."},
		{Name: "controller.listener.names", Type: List, Default: "CONTROLLER", Importance: High, Agreement: Own,
			Doc: "Names of the listeners for the metadata quorum."},
		{Name: "socket.request.max.bytes", Field: &n.RequestBytesMax, Type: Int, Default: "104857600", Rule: atLeast(1), Importance: High, Agreement: Own,
			Doc: "Largest request accepted. A connection that declares a larger one is closed."},
		{Name: "queued.max.request.bytes", Field: &n.QueuedBytesMax, Type: Long, Default: "-1", Importance: Medium, Agreement: Own,
			Doc: "Maximum total memory for client requests while they are read and handled. A request acquires memory as it arrives, and waits if none is free. -1 means half of GOMEMLIMIT, which defaults to half of the machine's or container's memory. Requests from other nodes have a separate budget of the same size."},
		{Name: "connections.max.idle.ms", Field: &n.ConnectionIdle, Never: true, Type: Long, Default: "600000", Importance: Medium, Agreement: Own,
			Doc: "Idle connections are closed after this time."},
		{Name: "max.connections", Type: Int, Default: "2147483647", Rule: atLeast(0), Importance: Medium, Agreement: Own, Dynamic: true,
			Doc: "Largest number of open connections on each listener. Other nodes and odradek's commands may exceed it by a quarter, and by at most 64."},
		{Name: "max.connection.creation.rate", Type: Int, Default: "2147483647", Rule: atLeast(0), Importance: Medium, Agreement: Own, Dynamic: true,
			Doc: "New connections accepted per second on all listeners together; further ones wait in the kernel's backlog. If nodes have a separate listener, their connections count but are not delayed."},
		{Name: "max.connections.per.ip", Type: Int, Default: "2147483647", Rule: atLeast(0), Importance: Medium, Agreement: Own, Dynamic: true,
			Doc: "Largest number of open connections from one IP address."},
		{Name: "max.connections.per.ip.overrides", Type: String, Default: "", Rule: perIPOverrides, Importance: Medium, Agreement: Own, Dynamic: true,
			Doc: "Per-address overrides of max.connections.per.ip, as ADDRESS:NUMBER,…. Host names are not resolved."},

		// Controllers.
		{Name: "controller.quorum.voters", Type: List, Importance: High, Agreement: Own,
			Doc: "The quorum's voters, as id@host:port."},
		{Name: "controller.quorum.bootstrap.servers", Type: List, Default: "", Importance: High, Agreement: Own,
			Doc: "Addresses of the controllers through which the node joins the cluster, as host:port. If there is no cluster yet, these controllers form one. A node with neither this key nor controller.quorum.voters forms a single-node cluster."},
		{Name: "controller.quorum.auto.join.enable", Field: &n.JoinsVoters, Type: Boolean, Default: "false", Importance: Low, Agreement: Own,
			Doc: "Makes a controller a voter even if it is not among the bootstrap servers."},
		{Name: "initial.metadata.version", Field: &n.InitialMetadataVersion, Type: String, Null: true, Rule: oneOf("4.2", "4.3", "4.4", "4.5", "4.6"), Importance: Low, Agreement: OfLeader, Internal: true,
			Doc: "The metadata.version that a new cluster starts with, as in kafka-storage format --release-version; the newest when unset. Not one of Kafka's keys."},

		// Requests.
		{Name: "auto.create.topics.enable", Field: &n.AutoCreateTopics, Type: Boolean, Default: "true", Importance: High, Agreement: OfLeader,
			Doc: "Creates a missing topic when a client requests its metadata."},
		{Name: "delete.topic.enable", Field: &n.DeleteTopics, Type: Boolean, Default: "true", Importance: High, Agreement: OfLeader,
			Doc: "Allows topics to be deleted."},
		{Name: "fetch.max.bytes", Field: &n.FetchBytesMax, Type: Int, Default: "57671680", Rule: atLeast(1024), Importance: Medium, Agreement: Own,
			Doc: "Largest response to a fetch, whatever the client requests."},
		{Name: "max.incremental.fetch.session.cache.slots", Field: &n.FetchSessionsMax, Type: Int, Default: "1000", Rule: atLeast(0), Importance: Medium, Agreement: Own,
			Doc: "Largest number of incremental fetch sessions (KIP-227)."},
		{Name: "max.request.partition.size.limit", Field: &n.DescribePartitionsMax, Type: Int, Default: "2000", Rule: atLeast(1), Importance: Medium, Agreement: Own,
			Doc: "Largest number of partitions in a response to DescribeTopicPartitions."},
		{Name: "group.streams.max.size", Field: &n.StreamsSizeMax, Type: Int, Default: "2147483647", Rule: atLeast(1), Importance: Medium, Agreement: OfLeader,
			Doc: "Largest number of members of a streams group."},

		// These keys size Kafka's thread pools, and have no effect. odradek uses goroutines per
		// connection and per leader that it fetches from.
		{Name: "num.network.threads", Type: Int, Default: "3", Rule: atLeast(1), Importance: High, Agreement: Own, Dynamic: true, Inert: true,
			Doc: "No effect: there is no pool of network threads."},
		{Name: "num.io.threads", Type: Int, Default: "8", Rule: atLeast(1), Importance: High, Agreement: Own, Dynamic: true, Inert: true,
			Doc: "No effect: there is no pool of threads for requests."},
		{Name: "background.threads", Type: Int, Default: "10", Rule: atLeast(1), Importance: High, Agreement: Own, Dynamic: true, Inert: true,
			Doc: "No effect: there is no pool of background threads."},
		{Name: "num.replica.fetchers", Type: Int, Default: "1", Rule: atLeast(1), Importance: High, Agreement: Own, Dynamic: true, Inert: true,
			Doc: "No effect: one goroutine fetches from each leader."},

		// Policy plug-ins restrict what clients may do. They cannot be loaded, and a node that
		// ignored them would allow everything.
		{Name: "create.topic.policy.class.name", Type: Class, Null: true, Rule: notLoaded, Importance: Low, Agreement: Own,
			Doc: "Must be unset: there are no policies for creating topics."},
		{Name: "alter.config.policy.class.name", Type: Class, Null: true, Rule: notLoaded, Importance: Low, Agreement: Own,
			Doc: "Must be unset: there are no policies for changing configurations."},
	}
})

// notLoaded allows only the empty value.
var notLoaded = Rule{"only an empty value", func(value any) string {
	if value.(string) != "" {
		return "Java classes cannot be loaded, and ignoring this policy would allow everything that it rejects"
	}
	return ""
}}
