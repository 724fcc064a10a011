package archive

import (
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"gopherwood/internal/platform/vfs"
)

// expire removes the files that no point within keep of the archive's end needs, and returns their names. Counting from the
// end, and not from now, preserves the archive of an ensemble that is gone. An end in the future counts as now. every
// is the time between backups.
//
// The backup that becomes the oldest is verified first. The next call completes one that was interrupted.
func expire(fsys vfs.FS, dir string, keep, every time.Duration) (removed []string, err error) {
	c, err := readCatalog(fsys, dir)
	if err != nil || c.lastChain() == nil {
		return nil, err
	}
	ch, oldest := c.oldestNeeded(keep.Milliseconds(), every.Milliseconds())
	if oldest == nil {
		return nil, nil
	}
	names := c.filesBefore(ch, oldest)
	if len(names) == 0 {
		return nil, nil
	}
	if err := c.readBackup(oldest, nil); err != nil {
		return nil, fmt.Errorf("older files are kept, because they replace a damaged backup: %w", err)
	}
	for i, name := range names {
		if err := fsys.Remove(filepath.Join(dir, name)); err != nil {
			return names[:i], err
		}
	}
	return names, fsys.SyncDir(dir)
}

// oldestNeeded returns the backup from which the points within keepMs of the end are restored.
//
// It adds up the intervals between backups instead of comparing times, so that a wrong clock miscounts one interval. One
// that is far longer than the schedule counts as scheduled: an outage looks the same, and only makes the archive keep more.
func (c *catalog) oldestNeeded(keepMs, everyMs int64) (kept *chain, oldest *backup) {
	laterMs := min(c.lastChain().end().untilMs, time.Now().UnixMilli())
	stepBack := func(toMs int64) {
		if intervalMs := laterMs - toMs; intervalMs > 2*everyMs+maxBackupPause.Milliseconds() {
			keepMs -= everyMs
		} else {
			keepMs -= max(0, intervalMs)
		}
		laterMs = toMs
	}
	for _, ch := range slices.Backward(c.chains) {
		if len(ch.backups) == 0 {
			continue
		}
		if stepBack(min(ch.end().untilMs, laterMs)); keepMs < 0 && oldest != nil {
			break
		}
		for _, b := range slices.Backward(ch.backups) {
			kept, oldest = ch, b
			if stepBack(b.timeMs); keepMs <= 0 {
				return kept, oldest
			}
		}
	}
	return kept, oldest
}

// filesBefore lists the files that are older than a backup, and that it does not need.
func (c *catalog) filesBefore(kept *chain, oldest *backup) (names []string) {
	for _, ch := range c.chains[:slices.Index(c.chains, kept)+1] {
		for _, b := range ch.backups {
			if b == oldest {
				break
			}
			names = append(names, b.name())
		}
		for i, s := range ch.segments {
			if next := i + 1; ch == kept && (next == len(ch.segments) || !ch.segments[next].readable || ch.segments[next].start.through > oldest.zxid) {
				break
			}
			names = append(names, s.name())
		}
	}
	return names
}
