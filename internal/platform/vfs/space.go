package vfs

// Spacer may be implemented by a [File] whose space can be taken and given back in parts.
type Spacer interface {
	// Allocate takes the space for n bytes from off on, so that writing there can't fail for lack of it, and makes the file at least that
	// long. What is there stays.
	Allocate(off, n int64) error
	// Punch gives the space of n bytes from off on back; they read as zero.
	Punch(off, n int64) error
}

// Allocate does as [Spacer] says where the filesystem can, and otherwise makes the file longer.
func Allocate(f File, off, n int64) error {
	if s, ok := f.(Spacer); ok {
		return s.Allocate(off, n)
	}
	return Extend(f, off+n)
}

// Extend makes a file at least so long.
func Extend(f File, sizeBytes int64) error {
	size, err := f.Size()
	if err != nil || size >= sizeBytes {
		return err
	}
	return f.Truncate(sizeBytes)
}

// Punch does as [Spacer] says where the filesystem can, and otherwise nothing.
func Punch(f File, off, n int64) error {
	if s, ok := f.(Spacer); ok {
		return s.Punch(off, n)
	}
	return nil
}

// Allocated returns the bytes that a file takes on its disk where the filesystem reports that, and otherwise its length.
func Allocated(f File) (int64, error) {
	if s, ok := f.(interface{ allocated() (int64, error) }); ok {
		return s.allocated()
	}
	return f.Size()
}

// Evict asks the kernel to drop a file's synced pages from its cache, where that is possible.
func Evict(f File) {
	if e, ok := f.(interface{ evict() }); ok {
		e.evict()
	}
}

// Fetcher may be implemented by a [File] that can be read without a thread that waits for the disk.
type Fetcher interface {
	// Fetch is ReadAt. It waits for a WriteAt or Fetch of the same File that is under way.
	Fetch(b []byte, off int64) (int, error)
	// FetchAll submits up to BatchReads reads with one system call. It waits as Fetch does.
	FetchAll(reads []Read, progress func())
}

// Fetch does as [Fetcher] says where that is possible, and otherwise reads.
func Fetch(f File, b []byte, off int64) (int, error) {
	if a, ok := f.(Fetcher); ok {
		return a.Fetch(b, off)
	}
	return f.ReadAt(b, off)
}
