package client

import (
	"cmp"
	"context"
	"errors"
	"time"

	"gopherwood/internal/ark/namespace"
	"gopherwood/internal/ark/wire"
)

// ErrDeferredLost is matched by the error of a change that had been deferred, and of what may depend on it.
var ErrDeferredLost = errors.New("a change that was already acknowledged has failed")

// losses are the deferred changes that have failed, by directory; under 0, those of any other. They are guarded by Dirs.mu.
//
// Few programs sync a directory. They would go on as if the changes had been made, so their next calls fail instead.
type losses map[namespace.Inode]*loss

type loss struct {
	err   error // the first
	names map[string]bool
	told  time.Time // when it has first failed a call
}

func (all losses) add(dir namespace.Inode, name string, err error) {
	if all[dir] == nil && len(all) >= maxFailedDirs {
		dir = 0
	}
	if all[dir] == nil {
		all[dir] = &loss{err: err}
	}
	l := all[dir]
	if l.names == nil || !l.told.IsZero() {
		l.names, l.told = make(map[string]bool), time.Time{}
	}
	l.names[name] = true
}

// tell returns the error for a call that may depend on the loss: for the first, and for those of the next moments. l may be nil.
func (l *loss) tell() error {
	if l == nil {
		return nil
	}
	if l.told.IsZero() {
		l.told = time.Now()
	}
	if time.Since(l.told) < lossWindow {
		return l.err
	}
	return nil
}

// take returns and forgets the loss in a directory.
func (all losses) take(dir namespace.Inode) error {
	l := cmp.Or(all[dir], all[0], &loss{})
	delete(all, dir)
	return l.err
}

// checkName fails for a name whose change was lost.
func (ds *Dirs) checkName(dir namespace.Inode, name string) error {
	ds.mu.Lock()
	defer ds.mu.Unlock()
	if l := ds.losses[dir]; l != nil && name != "" && l.names[name] {
		return l.tell()
	}
	return nil
}

// checkChange waits for the changes that precede a command. It fails if one was lost in the same directory. A rename
// may publish any directory, and a file that is opened or truncated may be guarded by a marker anywhere, so these fail
// for every loss.
func (ds *Dirs) checkChange(ctx context.Context, cmd *wire.Command) (err error) {
	anywhere := cmd.Op == wire.OpRenameAt || rewrites(cmd)
	if cmd.Dir == 0 && !anywhere {
		return nil
	}
	if err := ds.c.deferred.flush(ctx); err != nil {
		return err
	}
	ds.mu.Lock()
	defer ds.mu.Unlock()
	for dir, l := range ds.losses {
		if dir == 0 || dir == cmd.Dir || anywhere {
			err = cmp.Or(err, l.tell())
		}
	}
	return err
}

// rewrites reports whether a command begins to change a file that exists.
func rewrites(cmd *wire.Command) bool { return cmd.Op == wire.OpOpen || cmd.Op == wire.OpTruncate }
