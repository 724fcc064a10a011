package arkfs

import (
	"encoding/binary"
	"errors"
	"os"
	"sync"
	"time"

	"gopherwood/ark"
	"gopherwood/internal/ark/metadata/leader"
	"gopherwood/internal/sim/bubble"
)

// drawLock returns an exclusive lock that covers an offset.
func (s *scene) drawLock(flock bool, off int) ark.Lock {
	if flock {
		return ark.Lock{Flock: true}
	}
	start := s.Rand.IntN(off + 1)
	return ark.Lock{Offset: int64(start), Length: int64(bubble.Pick(s.Rand, []int{0, off - start + 1}))}
}

// acquire waits for a lock, by Lock or by TryLock.
func (s *scene) acquire(f handle, l ark.Lock) {
	if s.OneIn(2) {
		if err := f.TryLock(s.ctx, l); !errors.Is(err, ark.ErrLocked) {
			s.did(err, "try %+v", l)
			return
		}
		s.CountSilently("client: lock is taken")
	}
	s.did(f.Lock(s.ctx, l), "lock %+v", l)
}

// countUnderLock has all clients increment a counter, and read it under shared locks. Each increment appends the next
// value, and relies on the lock alone to learn the file's length and to publish the new one.
func countUnderLock(s *scene) []outcome {
	const valueBytes = 8
	path, flock := s.path(0), s.OneIn(2)
	var held sync.RWMutex // never waited for
	want := make([]byte, valueBytes)
	s.newFile(path, want)
	s.each(len(s.peers)+1, func(s *scene, i int) { // two files of the same client exclude each other, too
		f := s.open(s.peers[i%len(s.peers)], path, os.O_RDWR)
		for range counterSteps {
			l := s.drawLock(flock, s.chunkBytes)
			enter, leave := held.TryLock, held.Unlock
			if l.Shared = s.OneIn(4); l.Shared {
				enter, leave = held.TryRLock, held.RUnlock
			}
			if s.acquire(f, l); !enter() {
				s.Fatalf("two clients hold conflicting locks on %s", path)
			}
			got := make([]byte, f.length())
			_, err := f.ReadAt(got, 0)
			s.did(err, "read the counter")
			s.Must(sameBytes(got, want), "wrong counter under a lock")
			if s.sleep(bubble.UpTo(s.Rand, maxThinkTime/maxEdits)); !l.Shared {
				next := binary.BigEndian.AppendUint64(nil, binary.BigEndian.Uint64(got)+1)
				s.writeAt(f, next, 0)
				s.writeAt(f, next, len(got))
				want = overwritten(overwritten(want, next, 0), next, len(got))
				s.CountSilently("check: increment under a lock")
			}
			if leave(); s.OneIn(4) {
				s.did(f.Close(), "close, which unlocks")
				f = s.open(s.anyPeer(), path, os.O_RDWR)
			} else {
				s.did(f.Unlock(s.ctx, l), "unlock %+v", l)
			}
			s.think()
		}
		s.did(f.Close(), "close %s", path)
	})
	return []outcome{{path: path, judge: oneOf(want)}}
}

// loseLockHolder kills or freezes clients that hold a lock and have writes under way.
func loseLockHolder(s *scene) []outcome {
	all := make([]outcome, victimCount)
	s.each(len(all), func(s *scene, i int) {
		all[i] = outcome{path: s.path(i), judge: oneOf(s.succeedHolder(s.path(i), expiry))}
	})
	return all
}

// ending is how the session of a lost client ends.
type ending bool

const expiry, eviction ending = false, true

// succeedHolder takes a lock over from a lost client, and returns the file's contents.
func (s *scene) succeedHolder(path string, by ending) []byte {
	victim, flock := s.newVictim(), s.OneIn(2)
	s.newFile(path, nil)
	theirs := s.open(victim, path, os.O_RDWR)
	s.acquire(theirs, s.drawLock(flock, 0))
	ours := s.open(s.anyPeer(), path, os.O_RDWR)
	acked := s.fill(1 + s.offset(s.maxLength()-1))
	synced := s.Rand.IntN(2) * s.offset(len(acked)-1)
	if synced > 0 {
		s.writeAt(theirs, acked[:synced], 0)
		s.did(theirs.Sync(), "sync")
	}
	s.writeAt(theirs, acked[synced:], synced)
	if isCached(theirs) { // its unreported data are trimmed, which the mishaps of buffered writers judge
		s.did(theirs.Sync(), "sync")
	}

	late := s.fill(1 + s.Rand.IntN(len(acked)))
	write := func() error {
		_, err := theirs.WriteAt(late, 0)
		if err == nil && isCached(theirs) {
			err = theirs.Sync()
		}
		return err
	}
	var result func() error
	var frozen bool
	if s.OneIn(2) {
		result, frozen = s.during(write), s.strike(victim)
	} else {
		frozen, result = s.strike(victim), s.during(write)
	}
	lost := time.Now()
	if by == eviction {
		s.evictHolderOf(path)
	}

	s.did(ours.Lock(s.ctx, s.drawLock(flock, 0)), "lock %s after its holder", path)
	if waited := time.Since(lost); by == expiry && waited < leader.SessionTimeout/2 {
		s.Fatalf("the lock on %s was released %v after its holder was lost", path, waited)
	}
	history := versions{all: [][]byte{acked, overwritten(acked, late, 0)}}
	s.Must(history.beginRead()(s.readFile(path)), "the acknowledged writes of a lost client are not recovered in "+path)
	s.CountSilently("check: recovered length")

	data := s.fill(len(acked))
	s.writeAt(ours, data, 0)
	s.did(ours.Sync(), "sync")
	victim.gate.thaw()
	s.Trace.Logf(s.name, "the late write to %s returns %v", path, result()) // nil if only its reply was held back
	if frozen {
		err := write()
		s.sleep(reportWithin)
		s.Must(sameBytes(s.readFile(path), data), "a late write has landed in "+path)
		if err == nil || !isCached(theirs) { // the cache repeats the error of its first failed write-back
			s.refused(err, ark.ErrSession, "write after the session has expired")
		}
		_ = theirs.Close() // fails likewise
		if by == expiry {
			s.did(s.open(victim, path, os.O_RDWR).Close(), "close a file of the next session")
		}
		s.CountSilently("check: fenced write")
	}
	s.did(ours.Close(), "close %s", path)
	return data
}
