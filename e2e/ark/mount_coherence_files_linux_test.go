package ark

import (
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// drawSize returns a length or an offset.
func (c *coherence) drawSize() int {
	if c.rand.IntN(30) == 0 {
		return c.rand.IntN(maxTreeFile)
	}
	return c.rand.IntN(usualTreeFile >> c.rand.IntN(4))
}

// drawData returns bytes that no other call writes.
func (c *coherence) drawData() []byte { return pattern(uint64(c.calls+1), 1+c.drawSize()/2) }

func (c *coherence) readFile(h *mountHost) {
	c.read(c.drawLocation(h, unix.S_IFREG), oneOf(c.rand, 0, 0, 0, unix.O_RDWR, unix.O_NOFOLLOW))
}

func (c *coherence) read(l location, flags int) {
	c.compare(l.host, fmt.Sprintf("open %v, flags %#x, and read", l, flags), func(s side) (callResult, error) {
		dir, path := l.at(s)
		return openResult(dir, path, flags)
	})
}

// writeFile opens a file, perhaps creates or truncates it, writes and closes it.
func (c *coherence) writeFile(h *mountHost) {
	how := oneOf(c.rand, "", "O_TRUNC", "O_CREAT", "O_CREAT|O_TRUNC", "O_CREAT|O_EXCL")
	if c.isFull() {
		how = oneOf(c.rand, "", "O_TRUNC")
	}
	flags := map[string]int{
		"O_TRUNC": unix.O_TRUNC, "O_CREAT": unix.O_CREAT,
		"O_CREAT|O_TRUNC": unix.O_CREAT | unix.O_TRUNC, "O_CREAT|O_EXCL": unix.O_CREAT | unix.O_EXCL,
	}[how]
	l := c.drawLocation(h, unix.S_IFREG)
	if flags&unix.O_CREAT != 0 {
		l = c.drawTarget(h)
	}
	data, offset := c.drawData(), oneOf(c.rand, 0, c.drawSize())
	delete(c.mtimes, l.inModel(0).inode)
	what := fmt.Sprintf("open %v %s, write %d bytes at %d, close", l, how, len(data), offset)
	written := c.change(h, what, func(s side) (callResult, error) {
		dir, path := l.at(s)
		file, err := openAt(dir, path, unix.O_WRONLY|flags)
		if err != nil {
			return callResult{}, err
		}
		c.snapshot(s) // pollers may see the empty file
		r, statErr := fstatResult(file)
		_, err = file.WriteAt(data, int64(offset))
		return r, errors.Join(statErr, err, file.Close())
	})
	if written.failed() {
		return
	}
	c.mtimes[written.inode] = 0 // the next open shows the final time
	if c.rand.IntN(2) == 0 {
		c.read(l, 0)
	}
}

func (c *coherence) truncatePath(h *mountHost) {
	l := c.drawPath(location{host: h}, unix.S_IFREG) // truncate has no variant for descriptors of directories
	size := c.drawSize()
	delete(c.mtimes, l.inModel(0).inode)
	c.changeAt(l, fmt.Sprintf("truncate to %d bytes", size), func(_ int, path string) error {
		return unix.Truncate(path, int64(size))
	})
}

// mayMap says whether a file is for shared maps. The others are for fcntl locks: only one host may combine the two.
func mayMap(inode uint64) bool { return inode%2 == 0 }

// mapFile opens a file, and writes to it through a shared map.
func (c *coherence) mapFile(h *mountHost) {
	l := c.drawLocation(h, unix.S_IFREG)
	inode := l.inModel(0).inode
	if !mayMap(inode) {
		return
	}
	data, offset := c.drawData(), c.drawSize()
	delete(c.mtimes, inode)
	what := fmt.Sprintf("open %v, map, read, store %d bytes at %d, msync, close", l, len(data), offset)
	c.change(h, what, func(s side) (callResult, error) {
		dir, path := l.at(s)
		file, err := openAt(dir, path, unix.O_RDWR)
		if err != nil {
			return callResult{}, err
		}
		r, err := storeThroughMap(file, data, offset)
		return r, errors.Join(err, file.Close())
	})
}

// storeThroughMap returns what a map of the whole file shows, and then stores as much of data as fits at an offset,
// modulo the length.
func storeThroughMap(file *os.File, data []byte, offset int) (callResult, error) {
	r, err := fstatResult(file)
	if err != nil || r.size == 0 {
		return r, err
	}
	mapped, err := unix.Mmap(int(file.Fd()), 0, int(r.size), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	if err != nil {
		return r, err
	}
	shown := make([]byte, len(mapped))
	loadErr := copyInKernel(shown, mapped)
	r.data = string(shown)
	storeErr := copyInKernel(mapped[offset%len(mapped):], data)
	syncErr := unix.Msync(mapped, unix.MS_SYNC)
	return r, errors.Join(loadErr, storeErr, syncErr, unix.Munmap(mapped))
}

// copyInKernel is copy for mapped memory. A page fault in Go code that waits for a stopped server would block the
// garbage collector, and so the timer that resumes the server. It also turns SIGBUS into EFAULT.
func copyInKernel(to, from []byte) error {
	fd, err := unix.MemfdCreate("copy", unix.MFD_CLOEXEC)
	if err != nil {
		return err
	}
	buffer := os.NewFile(uintptr(fd), "copy")
	defer buffer.Close()
	n := min(len(to), len(from))
	if _, err := buffer.WriteAt(from[:n], 0); err != nil {
		return err
	}
	_, err = buffer.ReadAt(to[:n], 0)
	return err
}
