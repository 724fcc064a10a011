package ops

import (
	"encoding/json"
	"path"
	"slices"
	"time"

	"gopherwood/internal/engine/datadir"
	"gopherwood/internal/engine/raftlog"
	"gopherwood/internal/platform/vfs"
	"gopherwood/internal/platform/vfs/vfstest"
	"gopherwood/internal/sim/bubble"
)

// logDisks are the places for a log. "" is the data directory.
var logDisks = []string{"", "/fast", "/faster", dataDir + "/txlog"}

// moveLogs moves the logs of some servers from disk to disk, one server at a time, and in the end back.
func moveLogs(op *operator) {
	ids := op.shuffled(op.members.ids())
	ids = ids[:1+op.Rand.IntN(min(len(ids), 2))]
	for range 1 + op.Rand.IntN(2) {
		for _, id := range ids {
			op.moveLog(op.hosts[id], bubble.Pick(op.Rand, logDisks[1:]))
		}
	}
	op.Pause(3 * time.Second)
	for _, id := range ids {
		op.moveLog(op.hosts[id], "")
	}
}

// moveLog is "gopherwood cluster move-log". It is interrupted, and the operator then repeats or reverses it.
func (op *operator) moveLog(h *host, to string) {
	resume := op.faults.limit(noFaults)
	if op.OneIn(2) {
		op.crash(h.id)
	} else {
		op.stop(h.id)
	}
	op.Wait(time.Second) // for acknowledgements in flight
	if powerIsOff(h.disk) {
		op.powerOff(h)
	}
	h.disk = h.disk.Crash(nil) // so that no fault is left on it, and what the log holds is durable
	held, from := op.heldOn(h.disk), h.logDir
	op.Trace.Printf("move the log of server %d from %q to %q", h.id, from, to)
	if op.Counted("move-log: steps") == 0 || op.OneIn(8) { // it is slow
		op.cutEveryStep(h.disk, to, held)
	}
	rehearsal := bubble.Clone(h.disk)
	files := vfstest.WithErrors(rehearsal)
	op.Must(runMoveLog(files, to), "move the log")
	for range op.Rand.IntN(maxInterruptions + 1) {
		if target := bubble.Pick(op.Rand, []string{to, to, from}); op.OneIn(2) {
			step := 1 + op.Rand.IntN(files.Count(vfstest.OpChange))
			op.Count("move-log: killed", "at operation ", step)
			_ = runMoveLog(killedAt(h.disk, step), target)
		} else {
			step := op.cutPoint(rehearsal.Steps()) // also within a write
			op.Count("move-log: power cut", "at step ", step)
			h.disk.CutPower(step)
			_ = runMoveLog(h.disk, target)
			h.disk = h.disk.Crash(nil)
		}
		op.checkMoved(h.disk.Crash(nil), held)
	}
	op.Must(runMoveLog(h.disk, to), "move the log")
	h.disk, h.logDir = h.disk.Crash(nil), to
	op.checkMoved(h.disk, held)
	op.checkOneCopy(h.disk, to)
	resume()
	op.start(h.id)
	op.awaitWrites()
	op.settle()
}

func runMoveLog(disk vfs.FS, to string) error { return datadir.MoveLog(disk, dataDir, to) }

// cutEveryStep cuts the power before each file operation of a move, on copies of the disk.
func (w *world) cutEveryStep(disk *vfstest.Mem, to string, held []string) {
	for step := 1; ; step++ {
		clone := bubble.Clone(disk)
		files := killedAt(clone, step)
		err := runMoveLog(files, to)
		w.CountSilently("move-log: steps")
		w.checkMoved(clone.Crash(nil), held)
		if files.Count(vfstest.OpChange) < step {
			w.Must(err, "move the log")
			return
		}
	}
}

// killedAt is the disk of a process that dies at its nth change.
func killedAt(disk *vfstest.Mem, n int) *vfstest.Errors {
	return vfstest.WithErrors(disk, &vfstest.Rule{Ops: vfstest.OpChange, Nth: n, Last: -1, Err: errKilled})
}

// checkMoved checks that the log has lost nothing, and that older versions refuse it unless it is in the data directory.
func (w *world) checkMoved(disk *vfstest.Mem, held []string) {
	log, _, err := raftlog.Inspect(disk, logDir)
	if err == nil {
		err = log.Recovered().Corrupt
		w.Must(log.Close(), "close a log")
	}
	w.Must(err, "an interrupted move has damaged the log")
	if now := w.heldOn(disk); !slices.Equal(now, held) {
		w.Fatalf("an interrupted move has left %d of %d acknowledged writes", len(now), len(held))
	}
	var identity struct{ Format int }
	w.Must(json.Unmarshal(w.readFile(disk, dataDir+"/identity"), &identity), "read the identity")
	if at, _ := raftlog.Locate(disk, logDir); at != logDir && identity.Format == 1 {
		w.Fatalf("an interrupted move has left the log in %s, and older versions would start without it", at)
	}
}

// checkOneCopy checks that a complete move leaves nothing behind.
func (w *world) checkOneCopy(disk *vfstest.Mem, want string) {
	at, err := raftlog.Locate(disk, logDir)
	w.Must(err, "locate the log")
	if (want == "") != (at == logDir) || want != "" && path.Dir(at) != want {
		w.Fatalf("the log is in %s, not in %q", at, want)
	}
	for _, dir := range slices.Concat([]string{logDir}, logDisks[1:]) {
		for _, name := range slices.Concat(bubble.FilesIn(disk, dir, ".log"), bubble.FilesIn(disk, dir, "watermark")) {
			if path.Dir(name) != at {
				w.Fatalf("the log is in %s, and %s was left behind", at, name)
			}
		}
	}
	if want == "" { // the other actions know one directory
		for _, dir := range logDisks[1:] {
			if _, err := disk.List(dir); err == nil {
				w.removeAll(disk, dir)
			}
		}
	}
}
