package archive

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"gopherwood/internal/platform/vfs"
)

// Names in an archive.
const (
	lockFile       = "archive.lock"
	sourcesFile    = "servers"
	partFile       = "backup.part"  // a backup that is being transferred
	newSegmentFile = "changes.part" // a file of changes whose first block is being written
	segmentSuffix  = ".changes"
	backupSuffix   = ".backup"
	nameTime       = "20060102T150405.000Z"
)

// segmentID names a file of changes. Numbers are consecutive across chains.
type segmentID struct{ chain, number int }

func (s segmentID) name() string { return fmt.Sprintf("%06d-%08d%s", s.chain, s.number, segmentSuffix) }

func parseSegmentName(name string) (s segmentID, ok bool) {
	_, _ = fmt.Sscanf(name, "%d-%d", &s.chain, &s.number) // errors show in the comparison below
	return s, s.number > 0 && s.name() == name
}

// backupID is what the name of a backup file says about it.
type backupID struct {
	chain  int
	timeMs int64  // no change in it was made later
	zxid   int64  // its last
	sum    uint32 // CRC-32C of the file
}

func (b backupID) name() string {
	return fmt.Sprintf("%06d-%s-%#x-%08x%s", b.chain, time.UnixMilli(b.timeMs).UTC().Format(nameTime), b.zxid, b.sum, backupSuffix)
}

// compare orders the backups of a chain. Their times may step back.
func (b backupID) compare(o backupID) int {
	return cmp.Or(cmp.Compare(b.zxid, o.zxid), cmp.Compare(b.timeMs, o.timeMs))
}

func parseBackupName(name string) (b backupID, ok bool) {
	var stamp string
	fields := strings.ReplaceAll(name, "-", " ")
	_, _ = fmt.Sscanf(fields, "%d %s %v %x", &b.chain, &stamp, &b.zxid, &b.sum) // errors show in the comparison below
	at, _ := time.Parse(nameTime, stamp)
	b.timeMs = at.UnixMilli()
	return b, b.name() == name
}

func isArchiveFile(name string) bool {
	_, isSegment := parseSegmentName(name)
	_, isBackup := parseBackupName(name)
	return isSegment || isBackup || name == lockFile
}

// IsArchive reports whether dir is a directory that an Archiver has used.
func IsArchive(dir string) bool {
	names, err := vfs.OS().List(dir)
	return err == nil && slices.ContainsFunc(names, isArchiveFile)
}
