package storage

import (
	"encoding/json"
	"errors"
	"io/fs"
	"path"
	"syscall"
	"time"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/storage/chunkstore"
	"gopherwood/internal/platform/vfs"
)

// scrubber periodically reads all chunks of a disk, to find corruption while other replicas are still intact.
type scrubber struct {
	d     *disk
	at    scrubPosition
	saved time.Time
}

// scrubPosition is kept in a file, so that a large disk is scrubbed to its end however often its server restarts.
type scrubPosition struct {
	Target    topology.TargetID `json:"target,omitempty"`
	Chunk     []byte            `json:"chunk,omitempty"`     // lower bound of the next chunk's name
	Completed int64             `json:"completed,omitempty"` // the last pass, in seconds since 1970
}

func (s *scrubber) run() {
	d := s.d
	if d.s.cfg.ScrubRate < 0 {
		return
	}
	if b, err := vfs.ReadFile(d.fs, s.file(), maxPositionBytes); err != nil || json.Unmarshal(b, &s.at) != nil {
		s.at = scrubPosition{}
	}
	d.counters.scrubbedAt.Store(s.at.Completed)
	for pause := scrubPause; d.s.sleep(pause); {
		began := time.Now()
		for _, t := range d.targets() {
			if t.id > s.at.Target {
				s.at.Target, s.at.Chunk = t.id, nil
			}
			if t.id == s.at.Target && !s.scrub(t) {
				return
			}
		}
		s.at = scrubPosition{Completed: time.Now().Unix()}
		d.counters.scrubbedAt.Store(s.at.Completed)
		s.save()
		took := time.Since(began)
		pause = max(scrubPause, min(scrubDuty*took, scrubEvery-took))
	}
}

// scrub reads the rest of a target. It returns false if the server stops or the disk has failed.
func (s *scrubber) scrub(t *target) bool {
	d := s.d
	for d.Err() == nil {
		next := d.List(t.id, chain.ChunkID(s.at.Chunk), "", 1)
		if len(next) == 0 {
			return true
		}
		began := time.Now()
		t.verify(next[0].Chunk)
		d.counters.scrubbed.Add(next[0].Length)
		s.at.Chunk = []byte(after(next[0].Chunk))
		if time.Since(s.saved) > saveScrubEvery {
			s.save()
		}
		pace := scrubPace{d.s.cfg.ScrubRate, d.Summary().Stored, d.yield.hasClients(d.s.now())}
		if !d.s.sleep(pace.pause(next[0].Length, time.Since(began))) {
			break
		}
	}
	return false
}

// scrubPace is what decides the speed of a disk's scrub.
type scrubPace struct {
	rate    int64 // as configured
	stored  chunkstore.Usage
	clients bool // are using the disk
}

// pause returns how long to wait after reading a chunk. By default, a large disk is read fast enough for a pass to end
// before the next is due, unless that would take much of its time from clients.
func (p scrubPace) pause(bytes int64, took time.Duration) time.Duration {
	at := func(rate int64) time.Duration {
		return time.Duration(max(bytes, seekBytes) * int64(time.Second) / rate)
	}
	if p.rate > 0 {
		return at(p.rate)
	}
	work := max(p.stored.Bytes, p.stored.Chunks*seekBytes)
	pause := at(max(DefaultScrubRate, work/int64(scrubPass.Seconds())))
	if p.clients {
		pause = max(pause, min(scrubRest*took, at(DefaultScrubRate)))
	}
	return pause
}

func (s *scrubber) file() string { return path.Join(s.d.dir, chunkstore.ScrubFile) }

// save also probes an idle disk, which would otherwise count as a replica long after it has died.
func (s *scrubber) save() {
	s.saved = time.Now()
	b, _ := json.Marshal(s.at) // numbers and bytes
	if err := vfs.WriteFile(s.d.fs, s.file(), b); errors.Is(err, syscall.EIO) || errors.Is(err, syscall.EROFS) || errors.Is(err, fs.ErrNotExist) {
		s.d.fail(err)
	}
}

// verify reads a chunk from the disk, and returns false if it is corrupt.
func (t *target) verify(id chain.ChunkID) bool {
	c := t.disk.Committed(t.id, id)
	if c == nil {
		return true
	}
	defer c.Release()
	return c.Verify()
}
