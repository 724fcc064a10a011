package replica

import (
	"context"
	"path/filepath"
	"slices"
	"sync/atomic"

	"gopherwood/internal/engine/datadir"
	"gopherwood/internal/platform/concurrent"
	"gopherwood/internal/platform/filewatch"
)

// vitalFiles notices when files that the next start needs are deleted. Any goroutine, once there is a node.
type vitalFiles struct {
	dir          *datadir.Dir
	deleted      filewatch.Deleted
	gone         atomic.Bool // the log is among them, so writes wait
	snapshotLost atomic.Bool // only the snapshot is, which the loop has to replace
}

// check looks for the files, and reports whether an exit would lose the state. Writes wait, unless a new snapshot can
// repair the loss or the state machine is Durable: its data may be readable only by way of commands, as Ark's is.
func (v *vitalFiles) check() (endangered bool) {
	d := v.dir
	identity := filepath.Join(d.Path, datadir.IdentityFile)
	var lost []string
	// Those that were missing are checked again, because the log may no longer need them.
	for _, file := range slices.Concat(v.deleted.List(), d.Log.VitalFiles(), []string{identity}) {
		needed := func() bool { return file == identity || slices.Contains(d.Log.VitalFiles(), file) }
		lost = append(lost, v.deleted.Check(d.FS, needed, file)...)
	}
	if len(lost) > 0 {
		d.Logger.Error(`files have been deleted, so this server's data will not survive a restart; do not stop it `+
			`before "gopherwood cluster backup" has succeeded`, "files", lost)
	}
	missing := slices.DeleteFunc(v.deleted.List(), func(file string) bool { return file == identity })
	gone := slices.ContainsFunc(missing, func(file string) bool { return filepath.Ext(file) != ".snap" })
	v.snapshotLost.Store(len(missing) > 0 && !gone)
	v.gone.Store(gone && !d.Durable)
	return len(missing) > 0 && !d.Durable
}

// await pauses the log's writer while the log is gone, and is false when ctx ends.
func (v *vitalFiles) await(ctx context.Context) bool {
	for v.gone.Load() && concurrent.Sleep(ctx, noSpaceRetry) {
	}
	return ctx.Err() == nil
}
