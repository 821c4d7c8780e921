package replica

import (
	"bytes"
	"errors"

	"odradek/broker/commitlog"
	"odradek/broker/env"
)

// showsDowngrade reports whether release 0.3.0 or earlier has rewritten a valid checkpoint of a
// later release, which leaves the checksum entry without its sign.
func showsDowngrade(content []byte) bool {
	return bytes.Contains(content, []byte("\n"+checksumTopic+" 0 ")) && !bytes.Contains(content, []byte("\n"+checksumPrefix))
}

// resetAfterDowngrade applies commitlog.ResetAfterDowngrade to the logs among the directory's
// entries, before any is opened. It replaces the checkpoint that shows the downgrade last, so the
// next start repeats an interrupted reset.
func (d *logDir) resetAfterDowngrade(names []string) (err error) {
	cfg := &d.manager.cfg
	cfg.Logger.Info("an older release has used the data directory: removing the checksums that it does not maintain", "dir", d.path)
	for _, name := range names {
		if kind, _, _ := commitlog.ParseDirName(name); kind == commitlog.DirCurrent || kind == commitlog.DirFuture || kind == commitlog.DirStray {
			err = errors.Join(err, commitlog.ResetAfterDowngrade(cfg.Disk, d.path+"/"+name))
		}
	}
	if err != nil {
		return err
	}
	return env.WriteFileAtomic(cfg.Disk, d.checkpoint.path(), formatCheckpoint(d.checkpoint.loaded))
}
