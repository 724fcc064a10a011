package buffer

import (
	"sync"
	"sync/atomic"
	"unsafe"
)

const (
	hugePageBytes = 2 << 20
	slotBytes     = 128 << 10
	arenaBytes    = 16 << 20 // the most that a process keeps in huge pages
)

// Borrow is Get for a read from a disk. If possible, the memory is in a huge page: the device then gets one segment
// instead of one for each 4 KiB, and the kernel pins one page.
//
// The garbage collector does not reclaim that memory, so the caller must call Put on every usual path. A buffer that is
// abandoned after an error is lost, and when all are, Borrow is just Get.
func Borrow(n int) []byte {
	if n > slotBytes/2 {
		if b := huge.get(n); b != nil {
			return b
		}
	}
	return Get(n)
}

var huge arena

// arena is one allocation that is never freed. It is part of the heap, so that a memory limit counts it. It is used
// from its start, and is resident only as far as it has been used.
type arena struct {
	allocation sync.Once
	memory     atomic.Pointer[[arenaBytes]byte] // nil before the first use, and if the system has no huge pages

	mu        sync.Mutex
	used      [arenaBytes / slotBytes]bool
	populated int // bytes
}

// get returns nil if there is no room.
func (a *arena) get(n int) []byte {
	a.allocation.Do(func() { a.memory.Store(allocateHuge()) })
	memory, slots := a.memory.Load(), (n+slotBytes-1)/slotBytes
	if memory == nil {
		return nil
	}
	end, populated := a.take(slots)
	if end == 0 {
		return nil
	}
	b := memory[end-slots*slotBytes : end : end]
	if end > populated {
		populate(b)
		a.mu.Lock()
		defer a.mu.Unlock()
		a.populated = max(a.populated, end)
	}
	return b[:n]
}

// take reserves the first run of free slots, and returns the offset of its end; 0 if there is none.
func (a *arena) take(slots int) (end, populated int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	free := 0
	for i, used := range a.used[:] {
		if free++; used {
			free = 0
		} else if free == slots {
			a.markLocked(i+1-slots, slots, true)
			return (i + 1) * slotBytes, a.populated
		}
	}
	return 0, 0
}

// put frees a buffer, and reports whether it is the arena's.
func (a *arena) put(b []byte) bool {
	memory := a.memory.Load()
	at := uintptr(unsafe.Pointer(unsafe.SliceData(b))) - uintptr(unsafe.Pointer(memory))
	if memory == nil || at >= arenaBytes {
		return false
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.markLocked(int(at/slotBytes), cap(b)/slotBytes, false)
	return true
}

func (a *arena) markLocked(first, slots int, used bool) {
	for i := range slots {
		a.used[first+i] = used
	}
}
