package broker

import (
	"fmt"
	"slices"

	"odradek/broker/controller"
)

// findMetadataDir selects the directory that contains the metadata log. By default that is the
// first of log.dirs, but an operator may have inserted a new disk at the front of the list. So the
// other directories are searched too. If the node started without its log, it would rejoin the
// cluster as if it had lost its disk.
func (b *Broker) findMetadataDir() error {
	hasLog := func(dir string) bool { return controller.HasQuorumLog(b.options.Env.Disk, dir) }
	wanted := b.node.MetadataDir
	i := slices.IndexFunc(b.node.LogDirs, hasLog)
	if i < 0 || hasLog(wanted) {
		return nil
	}
	found := b.node.LogDirs[i]
	if b.options.Static.Values()["metadata.log.dir"] != "" {
		return fmt.Errorf("%w: metadata.log.dir is %s, but the metadata log is in %s. Set metadata.log.dir=%[3]s, or move "+
			"__cluster_metadata, meta.properties, broker.state and .lock from there to %[2]s", controller.ErrWrongDisk, wanted, found)
	}
	b.loggers.Logger("controller").Info("using the metadata log in a directory that is not the first of log.dirs", "dir", found)
	b.node.MetadataDir = found
	return nil
}
