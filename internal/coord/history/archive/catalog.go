package archive

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"

	"gopherwood/internal/platform/vfs"
)

// catalog is a reader's knowledge of an archive. It begins with the names, the first block of each file of changes, and
// the last file of each chain, and records any damage that reading finds later.
type catalog struct {
	fs       vfs.FS // read-only
	dir      string
	names    []string
	segments []*segment // by number
	chains   []*chain   // oldest first
}

// chain is the files of one stretch of history.
type chain struct {
	number   int
	segments []*segment
	backups  []*backup // oldest first
}

// backup is a backup file, and why it cannot be used, if that is known.
type backup struct {
	backupID
	damage error
}

// run is files of changes that continue each other. An undamaged chain has one.
type run []*segment

func (r run) start() position { return r[0].start }
func (r run) end() position   { return r[len(r)-1].end }

func (r run) holds(zxid int64) bool {
	return len(r) > 0 && r.start().through <= zxid && zxid <= r.end().through
}

var errNotArchive = errors.New(`is not an archive; "gopherwood cluster archive" creates one`)

func readCatalog(fsys vfs.FS, dir string) (*catalog, error) {
	c := &catalog{fs: vfs.ReadOnly(cmp.Or(fsys, vfs.OS())), dir: dir}
	for range maxRelistings {
		if err := c.list(); err != nil {
			return nil, err
		}
		if len(c.problems()) == 0 || !c.outdated() {
			break
		}
	}
	return c, nil
}

// outdated reports whether files have been added or removed since the listing.
func (c *catalog) outdated() bool {
	names, err := c.fs.List(c.dir)
	return err == nil && !slices.Equal(archiveFiles(names), c.names)
}

func archiveFiles(names []string) []string {
	return slices.DeleteFunc(names, func(name string) bool { return !isArchiveFile(name) })
}

func (c *catalog) list() error {
	names, err := c.fs.List(c.dir)
	if err != nil {
		return err
	}
	if c.names, c.segments = archiveFiles(names), nil; len(c.names) == 0 {
		return fmt.Errorf("%s %w", c.dir, errNotArchive)
	}
	chains := map[int]*chain{}
	chainOf := func(number int) *chain {
		chains[number] = cmp.Or(chains[number], &chain{number: number})
		return chains[number]
	}
	for _, name := range c.names {
		if id, ok := parseSegmentName(name); ok {
			c.segments = append(c.segments, &segment{segmentID: id})
		} else if id, ok := parseBackupName(name); ok {
			ch := chainOf(id.chain)
			ch.backups = append(ch.backups, &backup{backupID: id})
		}
	}
	slices.SortFunc(c.segments, func(a, b *segment) int { return cmp.Compare(a.number, b.number) })
	for i, s := range c.segments {
		s.peek(c.fs, c.dir)
		s.closed = i < len(c.segments)-2 || i == len(c.segments)-2 && !c.isJustBegun(c.segments[i+1])
		ch := chainOf(s.chain)
		ch.segments = append(ch.segments, s)
	}
	c.chains = slices.SortedFunc(maps.Values(chains), func(a, b *chain) int { return cmp.Compare(a.number, b.number) })
	for _, ch := range c.chains {
		slices.SortFunc(ch.backups, func(a, b *backup) int { return a.compare(b.backupID) })
		c.findEnds(ch)
	}
	return nil
}

// isJustBegun reports whether a file has only its first block. The one before it may then still be being sealed.
func (c *catalog) isJustBegun(s *segment) bool {
	size, err := c.fs.Stat(filepath.Join(c.dir, s.name()))
	return err == nil && size == headerBytes
}

func (c *catalog) findEnds(ch *chain) {
	for i, s := range ch.segments {
		if next := ch.segments[min(i+1, len(ch.segments)-1)]; s.readable && next.readable && next.number == s.number+1 {
			s.end = next.start
		} else {
			s.scan(c.fs, c.dir, nil)
		}
	}
}

// isUnfinished reports whether the archiver was interrupted before it had added the chain's first backup.
func (ch *chain) isUnfinished() bool {
	if len(ch.backups) > 0 || len(ch.segments) != 1 {
		return false
	}
	s := ch.segments[0]
	return s.damage == nil && s.end == s.start && s.start.untilMs == 0 && len(s.noted) == 0
}

// lastChain is the newest chain that was finished; nil if there is none.
func (c *catalog) lastChain() *chain {
	for _, ch := range slices.Backward(c.chains) {
		if !ch.isUnfinished() {
			return ch
		}
	}
	return nil
}

func (ch *chain) runs() (runs []run) {
	var previous *segment
	for _, s := range ch.segments {
		switch {
		case !s.readable:
			continue
		case previous != nil && s.start.through == previous.end.through && s.start.ensemble == previous.end.ensemble:
			runs[len(runs)-1] = append(runs[len(runs)-1], s)
		default:
			runs = append(runs, run{s})
		}
		previous = s
	}
	return runs
}

// runFrom returns the run that holds the changes right after zxid; nil if there is none.
func (ch *chain) runFrom(zxid int64) run {
	for _, r := range slices.Backward(ch.runs()) {
		if r.holds(zxid) {
			return r
		}
	}
	return nil
}

// end is the last zxid that any file of the chain tells of, and the chain's last time, which may have stepped back.
func (ch *chain) end() (p position) {
	for _, s := range ch.segments {
		p = position{cmp.Or(s.end.ensemble, p.ensemble), max(p.through, s.end.through), cmp.Or(s.end.untilMs, p.untilMs)}
		for _, b := range s.noted {
			p.through = max(p.through, b.zxid)
		}
	}
	if n := len(ch.backups); n > 0 {
		if b := ch.backups[n-1]; b.zxid > p.through || p.untilMs == 0 {
			p.through, p.untilMs = max(p.through, b.zxid), b.timeMs
		}
	}
	return p
}

// problems returns the damage that is known so far.
func (c *catalog) problems() (all []error) {
	for i, s := range c.segments {
		if s.damage != nil {
			all = append(all, s.damage)
		} else if err := c.checkSuccessor(i); err != nil {
			all = append(all, err)
		}
	}
	for _, ch := range c.chains {
		all = append(all, ch.problems()...)
	}
	return all
}

// checkSuccessor says what is missing between a file of changes and the next.
func (c *catalog) checkSuccessor(i int) error {
	s := c.segments[i]
	isLast := i == len(c.segments)-1
	switch {
	case isLast && s.sealed, !isLast && c.segments[i+1].number != s.number+1:
		return damaged(s.name(), fmt.Errorf("the file of changes that follows it, number %d, is missing", s.number+1))
	case isLast:
		return nil
	}
	if next := c.segments[i+1]; next.chain == s.chain && next.readable && (next.start.through != s.end.through || next.start.ensemble != s.end.ensemble) {
		return damaged(s.name(), fmt.Errorf("it ends at zxid %#x, but the next file begins after %#x", s.end.through, next.start.through))
	}
	return nil
}

func (ch *chain) problems() (all []error) {
	if ch.isUnfinished() {
		return nil
	}
	if len(ch.backups) == 0 {
		return []error{damaged(ch.segments[0].name(), errors.New("all backups of its chain are missing"))}
	}
	oldest := ch.backups[0]
	if len(ch.segments) == 0 || ch.segments[0].start.through > oldest.zxid {
		all = append(all, damaged(oldest.name(), errors.New("the changes that follow it are missing")))
	}
	for _, b := range ch.backups {
		if b.damage != nil {
			all = append(all, b.damage)
		}
	}
	for _, s := range ch.segments {
		for _, id := range s.noted {
			if id.compare(oldest.backupID) > 0 && !slices.ContainsFunc(ch.backups, func(b *backup) bool { return b.backupID == id }) { // older ones have expired
				all = append(all, damaged(id.name(), errMissing))
			}
		}
	}
	return all
}
