package recovery

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"gopherwood/internal/engine/datadir"
	"gopherwood/internal/platform/errclass"
	"gopherwood/internal/platform/vfs"
)

// A Move renames an entry of a data directory. Both names are relative to that.
type Move struct{ From, To string }

const (
	asideDir = "old"
	// partialDir has the part of a server's data that is not in the data directory, while either is being moved.
	partialDir = "old-partial"
)

// SetAside moves a stopped server's data into the subdirectory "old", or with undo back from there. It returns the
// moves, and deletes no file. After an interruption it can be called again, in either direction.
func SetAside(dir string, undo, dryRun bool) (moves []Move, err error) {
	own, lock, err := datadir.LockOwnFiles(vfs.ReadOnly(vfs.OS()), dir)
	if err != nil {
		return nil, err
	}
	defer lock.Close()
	if !undo {
		moves = planSetAside(dir, own)
	} else if moves, err = planReturn(dir, own); err != nil {
		return nil, err
	}
	if dryRun {
		return moves, nil
	}
	for _, m := range moves {
		if err := m.apply(dir); err != nil {
			return nil, err
		}
	}
	if undo {
		err = os.Remove(filepath.Join(dir, partialDir))
	}
	return moves, err
}

func planSetAside(dir string, own []string) (moves []Move) {
	if len(own) == 0 && !exists(dir, partialDir) {
		return nil
	}
	if exists(dir, asideDir) {
		moves = []Move{{asideDir, filepath.Base(FreeName(filepath.Join(dir, asideDir)))}}
	}
	return slices.Concat(moves, moveAll(own, "", partialDir), []Move{{partialDir, asideDir}})
}

func planReturn(dir string, own []string) (moves []Move, err error) {
	from := partialDir
	if !exists(dir, partialDir) {
		abandoned := filepath.Base(FreeName(filepath.Join(dir, "old-abandoned")))
		from, moves = asideDir, append(moveAll(own, "", abandoned), Move{asideDir, partialDir})
	}
	names, err := vfs.OS().List(filepath.Join(dir, from))
	if err != nil {
		return nil, errclass.Refused.New(fmt.Sprintf("no data was set aside in %q: %v", dir, err))
	}
	if from == asideDir && datadir.HasServed(vfs.OS(), dir) {
		return nil, errclass.Refused.New(fmt.Sprintf("a server has run with the data in %q, so zxids could repeat; "+
			`to return to the older data, set this aside too, and use "gopherwood cluster recover"`, dir))
	}
	return append(moves, moveAll(names, partialDir, "")...), nil
}

func moveAll(names []string, from, to string) (moves []Move) {
	for _, name := range names {
		moves = append(moves, Move{filepath.Join(from, name), filepath.Join(to, name)})
	}
	return moves
}

// apply makes the move durably. A directory that it has to create belongs to the owner of the data directory.
func (m Move) apply(dir string) error {
	from, to := filepath.Join(dir, m.From), filepath.Join(dir, m.To)
	if parent := filepath.Dir(to); !exists(parent, "") {
		if err := cmp.Or(os.Mkdir(parent, 0o700), GiveToOwner(dir, parent, nil)); err != nil {
			return err
		}
	}
	if exists(to, "") && filepath.Base(to) != "LOCK" {
		return fmt.Errorf("%q exists already, so a server has been started since the interruption; move it away", to)
	}
	return errors.Join(os.Rename(from, to), vfs.OS().SyncDir(filepath.Dir(to)), vfs.OS().SyncDir(dir))
}

func exists(dir, name string) bool {
	_, err := os.Lstat(filepath.Join(dir, name))
	return err == nil
}

// FreeName returns the first of path-1, path-2 and so on that does not exist.
func FreeName(path string) string {
	for n := 1; ; n++ {
		if name := fmt.Sprintf("%s-%d", path, n); !exists(name, "") {
			return name
		}
	}
}
