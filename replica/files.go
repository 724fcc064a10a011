package replica

import (
	"path/filepath"
	"slices"
	"sync/atomic"

	"gopherwood/internal/concurrent"
	"gopherwood/internal/filewatch"
)

// vitalFiles notices when files that the next start needs are deleted. Any goroutine, once there is a node.
type vitalFiles struct {
	r       *Replica
	deleted filewatch.Deleted
	gone    atomic.Bool // the log is among them, so writes wait
}

// check looks for the files, and reports whether writes must wait. They go on for a Durable state machine: its data may
// be readable only by way of commands, as Ark's is.
func (v *vitalFiles) check() (gone bool) {
	r := v.r
	identity, log := filepath.Join(r.cfg.Dir, identityFile), r.dir.log.VitalFiles()
	current := func() bool { return slices.Equal(log, r.dir.log.VitalFiles()) } // an earlier segment may be recycled
	if lost := v.deleted.Check(r.cfg.fs, current, append(log, identity)...); len(lost) > 0 {
		r.log.Error(`files have been deleted, so this server's data will not survive a restart; do not stop it `+
			`before "gopherwood cluster backup" has succeeded`, "files", lost)
	}
	gone = r.database == nil && slices.ContainsFunc(v.deleted.List(), func(s string) bool { return s != identity })
	v.gone.Store(gone)
	return gone
}

// await pauses the log's writer while the log is gone, and is false when the replica stops.
func (v *vitalFiles) await() bool {
	for v.gone.Load() && concurrent.Sleep(v.r.ctx, noSpaceRetry) {
	}
	return !v.r.stopping()
}
