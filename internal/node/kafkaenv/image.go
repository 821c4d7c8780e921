package kafkaenv

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"odradek/broker/config"
)

// DataDir is the data directory of the container image.
const DataDir = "/var/lib/odradek"

// DevelopmentFile holds the defaults of the development image. The standard image lacks it.
const DevelopmentFile = "/usr/share/odradek/development.properties"

// RebalanceDelayKeys are the keys by which a new group waits for more members.
var RebalanceDelayKeys = []string{"group.initial.rebalance.delay.ms", "group.streams.initial.rebalance.delay.ms"}

// DevelopmentSettings returns the content of DevelopmentFile. Besides the delays, it disables syncs, and
// lets partitions continue after a container without a volume was recreated.
func DevelopmentSettings() string {
	return strings.Join(RebalanceDelayKeys, "=0\n") + "=0\nempty.leader.election.enable=true\n" + config.NoFlush + "\n"
}

// Volume is a location where Compose files for other Kafka images mount the data volume.
type Volume struct{ MountPoint, DataDir string }

// Volumes lists the data volume locations of other Kafka images. Our image contains a directory at
// each mount point, because a new volume inherits the mode of the directory on which it is
// mounted.
var Volumes = []Volume{
	{"/bitnami/kafka/data", "/bitnami/kafka/data"},
	{"/bitnami/kafka", "/bitnami/kafka/data"},
	{"/bitnami", "/bitnami/kafka/data"},
	{"/var/lib/kafka/data", "/var/lib/kafka/data"},
	{"/var/lib/kafka", "/var/lib/kafka/data"},
	{"/kafka/kafka-logs", "/kafka/kafka-logs"},
	{"/kafka", "/kafka/kafka-logs"},
	{"/tmp/kraft-combined-logs", "/tmp/kraft-combined-logs"},
	{"/tmp/kafka-logs", "/tmp/kafka-logs"},
}

// Image provides the defaults of the container image.
type Image struct {
	// Root is prepended to all paths. It is empty except in tests.
	Root string
}

// ConfigFiles returns the files that exist of DevelopmentFile, and of the paths where Apache's and
// Bitnami's images look for a mounted configuration. Later files override earlier ones.
func (i Image) ConfigFiles() []string {
	return slices.DeleteFunc([]string{i.path(DevelopmentFile), i.path("/mnt/shared/config/server.properties"), i.path("/bitnami/kafka/config/server.properties")},
		func(name string) bool { return !exists(name) })
}

// Defaults returns the settings that the image adds to a node's properties. They set the data
// directory. For a single node without configured listeners, they also set an address that clients
// can reach.
//
// Defaults fails if DataDir contains data but the properties name only other directories. Earlier
// images ignored KAFKA_LOG_DIRS and wrote to DataDir, so the node would appear to have lost
// everything.
func (i Image) Defaults(properties []config.Property) (defaults []config.Property, err error) {
	const origin = "--image-defaults"
	own := i.path(DataDir)
	switch dirs, ok := find(properties, "log.dirs", "log.dir"); {
	case !ok && hasData(own):
		defaults = append(defaults, config.Property{Key: "log.dirs", Value: own, Origin: origin})
	case !ok:
		defaults = append(defaults, config.Property{Key: "log.dirs", Value: i.path(i.mountedVolume().DataDir), Origin: origin})
	case hasData(own) && !slices.ContainsFunc(splitList(dirs.Value), func(dir string) bool { return filepath.Clean(dir) == own }):
		if metadata, _ := find(properties, "metadata.log.dir"); filepath.Clean(metadata.Value) != own {
			return nil, fmt.Errorf("%s: %s does not include %s, which has this node's data: add it, or remove the setting", dirs.Origin, dirs.Key, own)
		}
	}
	if _, ok := find(properties, "listeners", "advertised.listeners", "controller.quorum.voters", "controller.quorum.bootstrap.servers"); !ok {
		defaults = append(defaults, config.Property{Key: "listeners", Value: "PLAINTEXT://:9092", Origin: origin})
		// A file for Bitnami's ZooKeeper setup has its clients in other containers, and relies on
		// Kafka's default, the host name. Otherwise the clients are on the container's host.
		if _, hasZooKeeper := find(properties, "zookeeper.connect"); !hasZooKeeper {
			defaults = append(defaults, config.Property{Key: "advertised.listeners", Value: "PLAINTEXT://localhost:9092", Origin: origin})
		}
	}
	return defaults, nil
}

// Warnings reports what is mounted in the container, but has no effect.
func (i Image) Warnings(dataDirs []string) []string {
	const initDir = "/docker-entrypoint-initdb.d"
	warnings := i.unusedVolume(dataDirs)
	if scripts, _ := filepath.Glob(i.path(initDir + "/*.sh")); len(scripts) > 0 {
		warnings = append(warnings, "the scripts in "+initDir+" are not run: run them in another service, with the image's -shell tag")
	}
	return warnings
}

// unusedVolume reports a mounted volume that contains none of a node's directories. That happens if
// the volume is added to a running Compose service, which keeps its anonymous volume at DataDir.
func (i Image) unusedVolume(dataDirs []string) []string {
	volume := i.mountedVolume()
	isOnVolume := func(dir string) bool { return strings.HasPrefix(dir+"/", i.path(volume.MountPoint)+"/") }
	if volume.MountPoint == DataDir || slices.ContainsFunc(dataDirs, isOnVolume) {
		return nil
	}
	remedy := "To use the volume, set log.dirs to " + volume.DataDir
	if slices.Contains(dataDirs, i.path(DataDir)) {
		remedy = "To start again on the volume, without this data, run: docker compose up --force-recreate --renew-anon-volumes"
	}
	return []string{fmt.Sprintf("the volume at %s is not used: the data is in %s, and may be lost when the container is removed. %s",
		volume.MountPoint, strings.Join(dataDirs, ", "), remedy)}
}

// mountedVolume returns the first of Volumes that is mounted, or the image's own volume.
func (i Image) mountedVolume() Volume {
	mounts, _ := os.ReadFile(i.path("/proc/self/mounts")) // without the file, nothing is known to be mounted
	for _, volume := range Volumes {
		for line := range strings.Lines(string(mounts)) {
			if fields := strings.Fields(line); len(fields) > 3 && fields[1] == volume.MountPoint {
				if volume.MountPoint == "/kafka" && strings.HasPrefix(fields[3], "ro") {
					continue // Files for other images mount certificates and scripts there.
				}
				return volume
			}
		}
	}
	return Volume{DataDir, DataDir}
}

// ReadyMessage returns a log message with the phrases of Kafka's log for which Testcontainers'
// modules and start scripts wait.
func ReadyMessage(nodeID int32) string {
	return fmt.Sprintf("ready, in Kafka's words: Transitioning from RECOVERY to RUNNING; [KafkaServer id=%d] started; Kafka Server started", nodeID)
}

func (i Image) path(name string) string { return filepath.Join(i.Root, name) }

// find returns the last property with the first of keys that is set.
func find(properties []config.Property, keys ...string) (found config.Property, ok bool) {
	for _, key := range keys {
		for _, p := range slices.Backward(properties) {
			if p.Key == key {
				return p, true
			}
		}
	}
	return config.Property{}, false
}

func valueOf(properties []config.Property, key string) string {
	p, _ := find(properties, key)
	return strings.TrimSpace(p.Value)
}

func exists(name string) bool {
	_, err := os.Stat(name)
	return err == nil
}
