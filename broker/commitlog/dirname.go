package commitlog

import (
	"encoding/hex"
	"strconv"
	"strings"

	"github.com/google/uuid"
)

// DirKind says what a directory in a data directory holds, as its name tells.
type DirKind int

const (
	// DirOther is no partition's: the quorum's, or somebody's own folder.
	DirOther DirKind = iota
	// DirCurrent holds a partition's log: "topic-3".
	DirCurrent
	// DirFuture holds a log that is being copied from another data directory: "topic-3.<32 hexadecimal digits>-future".
	DirFuture
	// DirStray holds a log that the cluster's metadata doesn't give to this node, and that is kept: "…-stray".
	DirStray
	// DirDeleted holds a log whose deletion has begun: "…-delete".
	DirDeleted
	// DirTruncated holds records that a follower had to remove from its log, for a limited time: "…-truncated".
	DirTruncated
)

const (
	// dirNameBytesMax is how long a file's name may be on the usual file systems (NAME_MAX).
	dirNameBytesMax = 255
	// dirIDChars is the length of the unique part of a name, in hexadecimal digits.
	dirIDChars = 32
	// StraySuffix ends the name of a stray log's directory.
	StraySuffix = "-stray"
	// FutureSuffix ends the name of a future log's directory.
	FutureSuffix = "-future"
)

// asideSuffixes end the names of logs that are not in their place.
var asideSuffixes = map[DirKind]string{DirFuture: FutureSuffix, DirStray: StraySuffix, DirDeleted: DeletedSuffix, DirTruncated: "-truncated"}

// ParseDirName takes the name of a directory apart. The topic is cut short where the name would have been too long, which only
// happens to kinds other than DirCurrent.
func ParseDirName(name string) (kind DirKind, topic string, index int32) {
	kind = DirCurrent
	for aside, suffix := range asideSuffixes {
		if rest, ok := strings.CutSuffix(name, suffix); ok {
			at := len(rest) - dirIDChars - 1
			if at < 0 || rest[at] != '.' {
				return DirOther, "", 0
			}
			if _, err := hex.DecodeString(rest[at+1:]); err != nil {
				return DirOther, "", 0
			}
			kind, name = aside, rest[:at]
		}
	}
	at := strings.LastIndexByte(name, '-')
	if at <= 0 {
		return DirOther, "", 0
	}
	n, err := strconv.ParseUint(name[at+1:], 10, 31)
	if err != nil || strconv.FormatUint(n, 10) != name[at+1:] {
		return DirOther, "", 0
	}
	return kind, name[:at], int32(n)
}

// DirName is a new name for the directory of a log that is not in its place, one of the kinds but DirOther and DirCurrent. The topic is
// cut short where the name would be too long for a file system, as Kafka does.
func DirName(kind DirKind, topic string, index int32) string {
	id := uuid.New()
	end := "-" + strconv.Itoa(int(index)) + "." + hex.EncodeToString(id[:]) + asideSuffixes[kind]
	return topic[:min(len(topic), dirNameBytesMax-len(end))] + end
}
