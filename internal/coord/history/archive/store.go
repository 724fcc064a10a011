package archive

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/klauspost/compress/zstd"

	"gopherwood/history/change"
	"gopherwood/internal/coord/history/changelog"
	"gopherwood/internal/platform/vfs"
)

// store is the writing side of an archive. It appends to the newest file of changes, and never touches the others. Its
// methods may be called from any goroutine, and leave it usable after a failure.
type store struct {
	fs   vfs.FS
	dir  string
	now  func() time.Time
	lock io.Closer
	zstd *zstd.Encoder

	mu      sync.Mutex
	head    head
	file    vfs.File // the newest file of changes; nil if it cannot be continued
	size    int64    // of its durable blocks
	dirty   bool     // a failed append may have left more
	opened  time.Time
	written position     // in its last block; head.untilMs may be later
	needed  []neededFile // besides that file, to restore the live chain's end
	lost    bool         // the directory has to be opened again
}

// head is where the newest chain stands.
type head struct {
	position
	chain  int  // 0: there is none
	number int  // of the newest file of changes; 0: there is none
	live   bool // changes may be added to it
}

// errChainEnded refuses changes for a chain that is not the live one any more.
var errChainEnded = errors.New("the chain has ended")

// openStore locks an archive, which it creates if need be. damage is what was found wrong with it.
func openStore(fsys vfs.FS, dir string, now func() time.Time) (s *store, damage, err error) {
	s = &store{fs: fsys, dir: dir, now: now}
	s.zstd, _ = zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithZeroFrames(false)) // the options are valid
	if damage, err = s.open(); err != nil {
		return nil, nil, err
	}
	return s, damage, nil
}

func (s *store) open() (damage, err error) {
	if err := checkDirectory(s.fs, s.dir); err != nil {
		return nil, err
	}
	host, _ := os.Hostname() // only for the message of whoever comes second
	if s.lock, err = s.fs.Lock(s.path(lockFile), fmt.Sprintf("process %d on %s", os.Getpid(), host)); errors.Is(err, vfs.ErrLocked) {
		return nil, fmt.Errorf("another archiver is using %s (%w)", s.dir, err)
	} else if err != nil {
		return nil, err
	}
	if damage, err = s.resume(); err != nil {
		return nil, errors.Join(err, s.release())
	}
	return damage, nil
}

// release closes the file and gives up the lock.
func (s *store) release() (err error) {
	if s.file != nil {
		err = s.file.Close()
	}
	if s.lock != nil {
		err = errors.Join(err, s.lock.Close())
	}
	s.file, s.lock, s.dirty = nil, nil, false
	return err
}

// checkDirectory creates dir, and refuses one that is in use for something else.
func checkDirectory(fsys vfs.FS, dir string) error {
	if err := fsys.MkdirAll(dir); err != nil {
		return err
	}
	names, err := fsys.List(dir)
	names = slices.DeleteFunc(names, func(name string) bool { return name == "lost+found" || name == partFile || name == newSegmentFile })
	if len(names) > 0 && !slices.ContainsFunc(names, isArchiveFile) {
		return fmt.Errorf("%s is not an archive, and contains %q; use an empty directory", dir, names[0])
	}
	return err
}

func (s *store) path(name string) string { return filepath.Join(s.dir, name) }

func (s *store) resume() (damage, err error) {
	for _, name := range []string{partFile, newSegmentFile} {
		if err := s.fs.Remove(s.path(name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
	}
	c, err := readCatalog(s.fs, s.dir)
	if errors.Is(err, errNotArchive) {
		return nil, nil
	}
	if err != nil || len(c.chains) == 0 {
		return nil, err
	}
	newest := c.chains[len(c.chains)-1]
	s.head.chain = newest.number
	if last := c.lastChain(); last != nil {
		s.head.position = last.end()
	}
	damage = errors.Join(c.problems()...)
	if len(c.segments) == 0 {
		return damage, nil
	}
	if err := s.cutTornSeal(c); err != nil {
		return nil, err
	}
	tail := c.segments[len(c.segments)-1]
	if s.head.number = tail.number; tail.sealed {
		s.head.number++ // the hole stays visible
	}
	if tail.damage != nil || tail.sealed {
		return damage, nil
	}
	if s.file, err = s.fs.Open(s.path(tail.name())); err != nil {
		return nil, err
	}
	s.size, s.opened, s.written = tail.size, s.now(), tail.end
	s.dirty = true // the last block may be torn, or not yet durable
	if _, b := base([]*chain{newest}, newest.end().through); b != nil && c.intactEnd() == newest {
		s.head.position, s.head.live = tail.end, true
		s.needFrom(newest, b)
	}
	return damage, nil
}

// cutTornSeal repairs the last file but one, if the archiver was interrupted while sealing it.
func (s *store) cutTornSeal(c *catalog) error {
	i := len(c.segments) - 2
	if i < 0 || c.segments[i].closed {
		return nil
	}
	previous := c.segments[i]
	if previous.scan(c.fs, c.dir, nil); !previous.torn {
		return nil
	}
	f, err := s.fs.Open(s.path(previous.name()))
	if err != nil {
		return err
	}
	return errors.Join(f.Truncate(previous.size), f.Sync(), f.Close())
}

func (s *store) position() head {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.head
}

// endChain stops adding changes to a chain, and reports whether it was live.
func (s *store) endChain(chain int) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	wasLive := s.head.live && s.head.chain == chain
	if wasLive {
		s.head.live = false
	}
	return wasLive
}

// addChanges appends a page to a chain. If untilMs is not 0, the chain then has all writes acknowledged by that time.
// nowMs is the ensemble's clock. A stamp that is later than that is wrong, and so is a time that the chain has reached.
func (s *store) addChanges(chain int, page *change.Page, untilMs, nowMs int64) error {
	var records []byte
	for i := range page.Transactions {
		tx := &page.Transactions[i]
		records = changelog.Append(records, tx)
		if !isFuture(tx.TimeMs, nowMs) {
			untilMs = max(untilMs, tx.TimeMs-1) // more may follow in its millisecond
		}
	}
	payload := s.zstd.EncodeAll(records, nil) // empty without records
	s.mu.Lock()
	defer s.mu.Unlock()
	switch h := s.head; {
	case !h.live || h.chain != chain:
		return errChainEnded
	case page.After != h.through || page.Through < page.After:
		return fmt.Errorf("a server has sent the changes from zxid %#x to %#x, where those after %#x were due", page.After, page.Through, h.through)
	}
	p := position{s.head.ensemble, page.Through, max(untilMs, s.head.untilMs)}
	if untilMs != 0 && isFuture(s.head.untilMs, nowMs) {
		p.untilMs = untilMs
	}
	if idleMs := p.untilMs - s.written.untilMs; p.through == s.written.through && s.written.untilMs != 0 && idleMs >= 0 && idleMs < idleInterval.Milliseconds() {
		s.head.position = p
		return nil
	}
	if s.size >= segmentBytes || s.now().Sub(s.opened) >= segmentAge {
		if err := s.beginSegment(chain, s.written); err != nil {
			return err
		}
	}
	err := s.append(kindChanges, p, payload)
	if err == nil {
		s.head.position = p
	}
	return err
}

// flush records the time up to which nothing has changed, if that is pending.
func (s *store) flush() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.head.live || s.head.position == s.written {
		return nil
	}
	return s.append(kindChanges, s.head.position, nil)
}

// addBackup makes partFile a backup of the live chain, or the start of a new one. before is the head from before the
// backup was requested.
func (s *store) addBackup(id backupID, ensemble uint64, before head) (_ backupID, began bool, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.lost {
		return id, false, errors.New("the archive's directory has changed during the backup")
	}
	start := position{ensemble: ensemble, through: id.zxid}
	if began = !s.head.live || ensemble != s.head.ensemble || id.zxid < before.through; began {
		s.head.live = false
		if err := s.beginSegment(s.head.chain+1, start); err != nil {
			return id, began, err
		}
		s.head.chain++
	}
	id.chain = s.head.chain
	if err := s.fs.Rename(s.path(partFile), s.path(id.name())); err != nil {
		return id, began, err
	}
	if err := s.fs.SyncDir(s.dir); err != nil {
		return id, began, err
	}
	if began {
		s.head.position, s.head.live, before.number = start, true, s.head.number
	}
	s.needed = slices.DeleteFunc(s.needed, func(f neededFile) bool { return f.number < before.number })
	s.need(id.name(), 0)
	return id, began, s.append(kindBackup, s.head.position, []byte(id.name()))
}

// beginSegment starts the next file, and then seals the one before it.
func (s *store) beginSegment(chain int, start position) error {
	if err := s.repair(); err != nil {
		return err
	}
	name := s.path(segmentID{chain, s.head.number + 1}.name())
	first := (&block{kind: kindChanges, position: start, after: start.through}).encode()
	f, err := s.fs.Create(s.path(newSegmentFile))
	if err != nil {
		return err
	}
	if err = writeDurably(f, first, 0); err == nil {
		err = s.fs.Rename(s.path(newSegmentFile), name)
	}
	if err != nil {
		return errors.Join(err, f.Close())
	}
	if err = s.fs.SyncDir(s.dir); err != nil {
		return errors.Join(err, f.Close(), s.fs.Remove(name))
	}
	if s.file != nil {
		// Readers do not need the seal. It only lets them notice that the next file is missing.
		if s.append(kindSeal, s.written, nil) != nil {
			_ = s.repair()
		}
		_ = s.file.Close()
		s.need(segmentID{s.head.chain, s.head.number}.name(), s.head.number)
	}
	s.head.number++
	s.file, s.size, s.dirty, s.opened, s.written = f, int64(len(first)), false, s.now(), start
	return nil
}

func (s *store) append(kind blockKind, p position, payload []byte) error {
	if err := s.repair(); err != nil {
		return err
	}
	data := (&block{kind: kind, position: p, after: s.written.through, payload: payload}).encode()
	if err := writeDurably(s.file, data, s.size); err != nil {
		s.dirty = true
		return err
	}
	s.size, s.written = s.size+int64(len(data)), p
	return nil
}

// repair cuts off what an interrupted append has left.
func (s *store) repair() error {
	if !s.dirty {
		return nil
	}
	if err := s.file.Truncate(s.size); err != nil {
		return err
	}
	err := s.file.Sync()
	s.dirty = err != nil
	return err
}

func writeDurably(f vfs.File, data []byte, offset int64) error {
	if _, err := f.WriteAt(data, offset); err != nil {
		return err
	}
	return f.Sync()
}

// close ends the file with an empty block, so that damage to the last changes is not taken for an interrupted append.
func (s *store) close() (err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.head.live {
		err = s.append(kindChanges, s.head.position, nil)
	}
	return errors.Join(err, s.release())
}
