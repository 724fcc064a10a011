package arkfs

import (
	"errors"
	"fmt"
	"os"
	"slices"

	"gopherwood/ark"
	"gopherwood/internal/ark/client"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/metadata/leader"
	"gopherwood/internal/sim/bubble"
)

// The mishaps of the whole cluster.

// fillDisk has other data fill a disk until the programs have failed or finished.
func fillDisk(op *operator, at *stage) {
	_, d := op.anyDisk()
	op.Count("fault: full disk", d.dir)
	d.full.Store(true)
	op.awaitFull(d, true)
	at.struck.Store(true)
	op.waitFor("the programs have written", func() bool { return at.failed.Load() == writersPerMishap })
	if slices.ContainsFunc(op.topology().Chains, func(c topology.Chain) bool { return !op.topology().IsFull(&c) }) {
		path := sharedDir + "/beside-full-disk"
		f, err := op.own.client.Create(op.ctx, path, 0o644)
		op.Must(err, "create a file while a disk is full")
		_, err = f.Write(op.own.fill(bufferedChunks * op.chunkBytes))
		op.Must(errors.Join(err, f.Close()), "write a new file while a disk is full")
		op.CountSilently("check: new file avoids a full disk")
	}
	d.full.Store(false)
	op.awaitFull(d, false)
}

// awaitFull waits until the servers know whether a disk is full.
func (op *operator) awaitFull(d *disk, full bool) {
	op.until("the topology says whether a disk is full", func() error {
		if s, _ := op.topology().Server(d.slot.Server()); s.UsageOf(int(d.slot.Disk())).Full != full {
			return fmt.Errorf("%s is not marked with %v", d.dir, full)
		}
		return nil
	})
	op.Wait(reportWithin)
}

// writeToFullDisk goes on writing a file of which some chains may refuse data.
func writeToFullDisk(s *scene, path string, at *stage) outcome {
	w := s.newWriter(s.anyPeer(), path)
	s.arrive(&at.ready, &at.struck)
	if err := w.finish(); err != nil {
		s.refused(err, client.ErrNoSpace, "write "+path)
		s.CountSilently("client: no space")
		s.refused(w.file.Close(), client.ErrNoSpace, "close "+path)
	} else {
		s.did(w.file.Close(), "close %s", path)
	}
	w.verify(s)
	s.arrive(&at.failed, &at.over)
	return w.outlive(s)
}

// stopCluster crashes all servers for longer than sessions last.
func stopCluster(op *operator, at *stage) {
	at.struck.Store(true)
	op.Wait(bubble.UpTo(op.Rand, maxThinkTime))
	op.Count("fault: stopped cluster")
	op.crash(op.hosts...)
	op.Wait(leader.SessionTimeout + bubble.UpTo(op.Rand, maxStoppedTime))
	op.stagger(shuffled(op.Rand, op.hosts)...)
}

// freezeCluster keeps all servers from sending and receiving for longer than sessions last. Their processes survive.
func freezeCluster(op *operator, at *stage) {
	at.struck.Store(true)
	op.Wait(bubble.UpTo(op.Rand, maxThinkTime))
	op.Count("fault: frozen cluster")
	for _, h := range op.hosts {
		op.Net.PowerOff(h.id)
	}
	op.Wait(leader.SessionTimeout + bubble.UpTo(op.Rand, maxFrozenTime))
	op.watcher.disturb(op.hosts...)
	for _, h := range op.hosts {
		op.Net.PowerOn(h.id)
	}
}

// writeThroughOutage holds a lock, writes, and appends to a log. It must see no error.
func writeThroughOutage(s *scene, path string, at *stage) outcome {
	w, lock := s.newWriter(s.peers[0], path), s.drawLock(s.OneIn(2), 0)
	s.acquire(w.file, lock)
	s.newFile(path+".log", nil)
	log := s.openBuffered(s.anyPeer(), path+".log", os.O_WRONLY|os.O_APPEND)
	s.arrive(&at.ready, &at.struck)
	var lines []byte
	for range maxEdits {
		line := s.fill(patternBytes)
		_, err := log.Write(line)
		s.did(err, "append to the log")
		lines = append(lines, line...)
		s.did(w.writeUpTo(len(w.latest())+s.chunkBytes), "write %s", path)
		s.think()
	}
	s.arrive(&at.failed, &at.over)
	s.did(w.sync(), "sync %s", path)
	s.did(log.Close(), "close the log")
	s.Must(sameBytes(s.readFile(path+".log"), lines), "wrong log after an outage")
	other := s.open(s.peers[1], path, os.O_RDWR)
	s.refused(other.TryLock(s.ctx, lock), ark.ErrLocked, "take a lock that was held through an outage")
	s.CountSilently("check: lock after an outage")
	s.did(errors.Join(other.Close(), w.file.Close()), "close %s", path)
	return outcome{path: path, judge: oneOf(w.latest())}
}
