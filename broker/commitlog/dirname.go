package commitlog

import (
	"encoding/hex"
	"strconv"
	"strings"
	"uuid"
)

// DirKind is the type of a subdirectory of a data directory, as indicated by its name.
type DirKind int

const (
	// DirOther does not belong to a partition. It is the metadata quorum's directory or an
	// unrelated one.
	DirOther DirKind = iota
	// DirCurrent holds a partition's log: "topic-3".
	DirCurrent
	// DirFuture holds a log that is being copied from another data directory: "topic-3.<32
	// hexadecimal digits>-future".
	DirFuture
	// DirStray holds a log that is kept although the metadata does not assign it to this node:
	// "…-stray".
	DirStray
	// DirDeleted holds a log whose deletion has begun: "…-delete".
	DirDeleted
	// DirTruncated temporarily keeps the records that a follower had to truncate from its log:
	// "…-truncated".
	DirTruncated
	// DirKept holds the log of a deleted topic for as long as it can be restored: "…-kept".
	DirKept
	// DirErased is what remains of such a log if its disk space was needed: "…-erased".
	DirErased
)

const (
	// dirNameBytesMax is the maximum length of a file name on common file systems (NAME_MAX).
	dirNameBytesMax = 255
	// dirIDChars is the length of the unique part of a name, in hexadecimal digits.
	dirIDChars = 32
	// StraySuffix ends the name of a stray log's directory.
	StraySuffix = "-stray"
	// FutureSuffix ends the name of a future log's directory.
	FutureSuffix = "-future"
)

// asideSuffixes maps each kind other than DirCurrent and DirOther to its name suffix.
var asideSuffixes = map[DirKind]string{DirFuture: FutureSuffix, DirStray: StraySuffix, DirDeleted: DeletedSuffix, DirTruncated: "-truncated", DirKept: "-kept", DirErased: "-erased"}

// ParseDirName parses the name of a directory. For kinds other than DirCurrent, the topic may have
// been truncated to fit the name limit.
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

// DirName returns a new, unique directory name of any kind except DirOther and DirCurrent. As in
// Kafka, the topic is truncated if the name would be too long for the file system.
func DirName(kind DirKind, topic string, index int32) string {
	id := uuid.New()
	end := "-" + strconv.Itoa(int(index)) + "." + hex.EncodeToString(id[:]) + asideSuffixes[kind]
	return topic[:min(len(topic), dirNameBytesMax-len(end))] + end
}
