package broker

import (
	"log/slog"
	"math"

	"odradek/broker/commitlog"
	"odradek/broker/config"
	"odradek/broker/env"
)

// descriptors divides the process's file descriptor limit (RLIMIT_NOFILE) between logs and clients,
// so that client connections can't exhaust the descriptors that the logs need.
type descriptors struct {
	// files limits how many files of idle sealed segments stay open. connections limits the client
	// connections on each listener.
	files, connections int
}

const (
	// reservedDescriptors is the number of descriptors set aside for the metadata log and for
	// connections to other nodes.
	reservedDescriptors = 128
	// clientsShare and idleShare divide the descriptors that are not reserved. Client connections
	// get half of them, and the files of idle segments get a quarter. The last quarter is for the
	// active segment of each partition, and for segments that are being read.
	clientsShare, idleShare = 2, 4
)

// divideLimit divides a file descriptor limit between client connections and the files of idle
// segments. If the limit is too low, fewer idle files stay open than open.files.max allows.
func divideLimit(limit int, node *config.Node) descriptors {
	rest := max(limit-reservedDescriptors, 0)
	connections := rest / clientsShare
	if n := len(node.Listeners); n > 1 {
		// Most clients use the same listener. If all listeners do fill up, the logs take their
		// descriptors from the idle files.
		connections = (connections + rest/idleShare) / n
	}
	return descriptors{
		files:       min(int(node.OpenFilesMax), rest/idleShare),
		connections: max(connections, 1),
	}
}

// sharedDescriptors returns how many descriptors replicas and connections can use together. Both
// displace idle files.
func sharedDescriptors(limit int) int { return max(limit-reservedDescriptors, limit/2) }

// descriptorsNeeded returns the limit at which a node can keep open.files.max idle files open.
func descriptorsNeeded(node *config.Node) int {
	return int(node.OpenFilesMax)*idleShare + reservedDescriptors
}

// divideDescriptors applies the process's file descriptor limit, and logs a warning if it is too
// low for the configuration.
func (b *Broker) divideDescriptors(logger *slog.Logger) {
	limit := math.MaxInt32
	if l, ok := b.options.Env.Disk.(env.FileLimiter); ok {
		limit = l.FilesMax()
	}
	b.descriptors = divideLimit(limit, &b.node)
	if b.descriptors.files < int(b.node.OpenFilesMax) {
		logger.Warn("limit of open files is low: raise it (ulimit -n, LimitNOFILE), or lower open.files.max",
			"limit", limit, "needed", descriptorsNeeded(&b.node), "open.files.max", b.node.OpenFilesMax, "used", b.descriptors.files,
			"connections", b.descriptors.connections)
	}
	b.openFiles = commitlog.NewFiles(b.descriptors.files)
	b.disk.OnTooManyFiles(logger, b.openFiles.Close)
}

// connectionLimits returns the configured connection limits, capped by the file descriptor limit.
func (b *Broker) connectionLimits(layers config.Layers) (total, perIP int, overrides map[string]int) {
	total, perIP, overrides = layers.ConnectionLimits()
	return min(total, b.descriptors.connections), perIP, overrides
}
