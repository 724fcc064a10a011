package ark

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"gopherwood/internal/platform/test/poll"
)

func (c *coherence) holdDir(h *mountHost) {
	c.hold(c.drawLocation(h, unix.S_IFDIR), unix.O_DIRECTORY, &h.dirs, maxHeldDirs)
}

func (c *coherence) holdFile(h *mountHost) {
	l := c.drawLocation(h, unix.S_IFREG)
	flags := unix.O_RDWR
	if c.rand.IntN(4) == 0 && l.inModel(0).format == unix.S_IFREG {
		flags = unix.O_DIRECT
	}
	c.hold(l, flags, &h.files, maxHeldFiles)
}

// hold adds a descriptor to a list, and closes the oldest one if there are too many.
func (c *coherence) hold(l location, flags int, list *[]*heldFile, limit int) {
	held := &heldFile{direct: flags == unix.O_DIRECT, opened: c.states.returned.Load()}
	what := fmt.Sprintf("open %v, flags %#x, and keep", l, flags)
	opened := c.compare(l.host, what, func(s side) (callResult, error) {
		dir, path := l.at(s)
		file, err := openAt(dir, path, [2]int{onReference: flags &^ unix.O_DIRECT, onMount: flags}[s])
		if err != nil {
			return callResult{}, err
		}
		held.files[s] = file
		return fstatResult(file)
	})
	if opened.failed() {
		return
	}
	held.inode = opened.inode
	*list = append(*list, held)
	if len(*list) <= limit {
		return
	}
	oldest := (*list)[0]
	*list = (*list)[1:]
	c.compare(l.host, fmt.Sprintf("close #%d", oldest.inode), func(s side) (callResult, error) {
		return callResult{}, oldest.files[s].Close()
	})
}

// drawWritable returns a descriptor that is open for writing, or nil.
func (c *coherence) drawWritable(h *mountHost) *heldFile {
	writable := slices.DeleteFunc(slices.Clone(h.files), func(held *heldFile) bool { return held.direct })
	if len(writable) == 0 {
		return nil
	}
	return oneOf(c.rand, writable...)
}

// changeHeld changes the data of a file through a descriptor, unless that is nil.
func (c *coherence) changeHeld(h *mountHost, held *heldFile, what string, call func(*os.File) (callResult, error)) {
	if held == nil {
		return
	}
	delete(c.mtimes, held.inode)
	c.change(h, fmt.Sprintf("descriptor of #%d: %s", held.inode, what), func(s side) (callResult, error) {
		return call(held.files[s])
	})
}

func (c *coherence) writeHeld(h *mountHost) {
	data, offset := c.drawData(), c.drawSize()
	what := fmt.Sprintf("write %d bytes at %d, fsync", len(data), offset)
	c.changeHeld(h, c.drawWritable(h), what, func(file *os.File) (callResult, error) {
		_, err := file.WriteAt(data, int64(offset))
		return callResult{}, errors.Join(err, file.Sync())
	})
}

func (c *coherence) truncateHeld(h *mountHost) {
	size := c.drawSize()
	what := fmt.Sprintf("truncate to %d bytes, fsync", size)
	c.changeHeld(h, c.drawWritable(h), what, func(file *os.File) (callResult, error) {
		err := file.Truncate(int64(size))
		return callResult{}, errors.Join(err, file.Sync())
	})
}

// updateUnderLock reads a file to its end, and writes it back changed and longer. Only the unlock publishes that.
func (c *coherence) updateUnderLock(h *mountHost) {
	held := c.drawWritable(h)
	if held == nil {
		return
	}
	lock := "flock"
	if !mayMap(held.inode) {
		lock = oneOf(c.rand, "flock", "POSIX lock", "OFD lock")
	}
	if lock == "POSIX lock" {
		h.closing.Lock()
		defer h.closing.Unlock()
	}
	added := pattern(uint64(c.calls+1), c.rand.IntN(100))
	what := fmt.Sprintf("%s, read, write back with %d more bytes, unlock", lock, len(added))
	c.changeHeld(h, held, what, func(file *os.File) (callResult, error) {
		return underLock(file, lock, func() (callResult, error) {
			r, err := contentResult(file)
			if err != nil {
				return r, err
			}
			updated := append([]byte(r.data), added...)
			copy(updated, added)
			_, err = file.WriteAt(updated, 0)
			return r, err
		})
	})
}

func (c *coherence) mapHeld(h *mountHost) {
	held := c.drawWritable(h)
	if held == nil || !mayMap(held.inode) {
		return
	}
	data, offset := c.drawData(), c.drawSize()
	what := fmt.Sprintf("flock, map, read, store %d bytes at %d, msync, unlock", len(data), offset)
	c.changeHeld(h, held, what, func(file *os.File) (callResult, error) {
		return underLock(file, "flock", func() (callResult, error) { return storeThroughMap(file, data, offset) })
	})
}

func underLock(file *os.File, lock string, call func() (callResult, error)) (callResult, error) {
	acquire := func() error { return flock(file, unix.LOCK_EX) }
	release := func() error { return flock(file, unix.LOCK_UN) }
	if command, ok := map[string]int{"POSIX lock": unix.F_SETLKW, "OFD lock": unix.F_OFD_SETLKW}[lock]; ok {
		acquire = func() error { return lockRange(file, command, unix.F_WRLCK, 0, 0) }
		release = func() error { return lockRange(file, command, unix.F_UNLCK, 0, 0) }
	}
	if err := acquire(); err != nil {
		return callResult{}, err
	}
	r, err := call()
	return r, errors.Join(err, release())
}

func (c *coherence) readHeld(h *mountHost) {
	if len(h.files) > 0 {
		c.readWithoutLock(h, oneOf(c.rand, h.files...))
	}
}

// readWithoutLock reads a descriptor, which may show any state of the last staleLimit, unless it has O_DIRECT.
func (c *coherence) readWithoutLock(h *mountHost, held *heldFile) {
	if held.direct {
		what := fmt.Sprintf("descriptor of #%d: read with O_DIRECT", held.inode)
		c.compare(h, what, func(s side) (callResult, error) {
			data, err := readToEnd(held.files[s])
			shown := shownAttributes{format: unix.S_IFREG, size: int64(len(data))}
			return callResult{data: data, shownAttributes: shown}, err
		})
		return
	}
	oldest := time.Now().Add(-poll.Scale(staleLimit))
	first := max(held.opened, c.states.currentAt(oldest))
	if c.faultEnded.After(oldest) { // a fault can delay a reply, and the kernel's timeout begins with its arrival
		first = held.opened
	}
	c.note("%v: descriptor of #%d: read; want state %d or later", h, held.inode, first)
	got := c.callMount(h, func(s side) (callResult, error) { return contentResult(held.files[s]) })
	w := c.states.window(first, c.states.returned.Load())
	if got.failed() {
		c.failf("%v: read of an open descriptor of #%d: %v", h, held.inode, got)
	}
	if w == nil {
		return
	}
	if err := w.checkContent(held.inode, got); err != nil {
		c.failf("%v: read of an open descriptor of #%d: %v", h, held.inode, err)
	}
}

// checkExpiry fills the caches of the open files, changes the files, and reads them when those caches must have
// expired. The pollers rest, because their opens would refresh the caches.
func (c *coherence) checkExpiry() {
	readAll := func() {
		for _, h := range c.hosts {
			for _, held := range h.files {
				c.readWithoutLock(h, held)
			}
		}
	}
	if c.faultEnded.After(time.Now()) {
		return
	}
	for _, h := range c.hosts {
		h.polling.Store(false)
	}
	readAll()
	for range expiryChanges {
		oneOf(c.rand, c.writeHeld, c.truncateHeld)(c.drawHost())
	}
	time.Sleep(poll.Scale(staleLimit)) // the promise is about time
	readAll()
}
