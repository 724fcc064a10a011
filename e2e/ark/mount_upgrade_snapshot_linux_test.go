package ark

import (
	"errors"
	"fmt"
	"io"
	"os"

	"golang.org/x/sys/unix"

	"gopherwood/ark"
)

// releasedChanges are what a mount of 0.5.0 tries on shared files. Each returns the contents in case of success.
var releasedChanges = map[string]func(path string, old []byte) ([]byte, error){
	"append": func(path string, old []byte) ([]byte, error) {
		return append(old, "new"...), writeThrough(path, os.O_APPEND, false)
	},
	"patch": func(path string, old []byte) ([]byte, error) {
		return append([]byte("new"), old[3:]...), writeThrough(path, 0, false)
	},
	"lock": func(path string, old []byte) ([]byte, error) {
		return append([]byte("new"), old[3:]...), writeThrough(path, 0, true)
	},
	"overwrite": func(path string, _ []byte) ([]byte, error) {
		return []byte("new"), writeThrough(path, os.O_TRUNC, false)
	},
	"shorten": func(path string, old []byte) ([]byte, error) { return old[:50], os.Truncate(path, 50) },
	"read-lock": func(path string, old []byte) ([]byte, error) {
		file, err := os.Open(path)
		if err != nil {
			return nil, err
		}
		return old, errors.Join(flock(file, unix.LOCK_EX), file.Close())
	},
}

func writeThrough(path string, flag int, locks bool) error {
	file, err := os.OpenFile(path, os.O_WRONLY|flag, 0)
	if err != nil {
		return err
	}
	if locks {
		err = flock(file, unix.LOCK_EX)
	}
	if err == nil {
		_, err = file.WriteString("new")
	}
	return errors.Join(err, file.Close())
}

// eachVersioned visits the files of writeVersioned. Each kind of change has some that stay shared, and some that this
// version rewrites.
func eachVersioned(visit func(name, kind string, size int, rewritten bool)) {
	for kind := range releasedChanges {
		for _, size := range versionedSizes {
			visit(fmt.Sprint("shared-", kind, size), kind, size, false)
			visit(fmt.Sprint("rewritten-", kind, size), kind, size, true)
		}
	}
}

func (f *fleet) writeVersioned(old *mount) {
	f.must(os.Mkdir(old.path("versioned"), 0o755))
	eachVersioned(func(name, _ string, size int, _ bool) {
		f.must(os.WriteFile(old.path("versioned", name), pattern(1, size), 0o644))
	})
}

// snapshotUnder makes a snapshot of what a mount of 0.5.0 has written. That mount may then fail, but must neither get
// wrong data, nor change the snapshot, nor lose a write that it has acknowledged.
func (f *fleet) snapshotUnder(old *mount) {
	held := make(map[string]*os.File)
	eachVersioned(func(name, _ string, _ int, _ bool) { held[name] = f.open(old.path("versioned", name), os.O_RDONLY) })
	f.takeSnapshot("/versioned", "/snapshot")
	current, c := f.mount(), f.dial()
	eachVersioned(func(name, kind string, size int, rewritten bool) {
		want := pattern(1, size)
		if rewritten {
			f.must(writeThrough(current.path("versioned", name), 0, false))
			copy(want, "new")
		} else {
			f.expect(old.path("versioned", name), want)
		}
		f.expectOrError(old.path("versioned", name), want)
		f.expectOrError(old.path("snapshot", name), pattern(1, size))
		if got, err := io.ReadAll(held[name]); err == nil && sameBytes(got, want) != nil {
			f.must(sameBytes(got, pattern(1, size))) // it was opened before the change
		}
		f.must(held[name].Close())
		_, _ = releasedChanges[kind](old.path("snapshot", name), pattern(1, size)) // only the outcome counts
		if changed, err := releasedChanges[kind](old.path("versioned", name), want); err == nil {
			want = changed
		}
		f.expect(current.path("versioned", name), want)
		f.expect(current.path("snapshot", name), pattern(1, size))
	})
	if report, err := c.Check(f.Context(), ark.CheckOptions{}); err != nil || report.AffectedFiles > 0 {
		f.Errorf("fsck: %+v, %v", report, err)
	}
}

func (f *fleet) expectOrError(path string, want []byte) {
	f.Helper()
	if got, err := os.ReadFile(path); err == nil && sameBytes(got, want) != nil {
		f.Errorf("%s: %v", path, sameBytes(got, want))
	}
}
