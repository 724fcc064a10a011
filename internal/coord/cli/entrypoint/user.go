package entrypoint

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"

	"gopherwood/internal/platform/logqueue"
)

// becomeUser gives folders to a user and its group, which have the same number, and makes the process theirs.
func becomeUser(id int, folders ...string) error {
	for _, dir := range folders {
		if err := give(dir, id); err != nil {
			return fmt.Errorf("%s can't be given to user %d (%w); start the container as the user that it belongs to", dir, id, err)
		}
	}
	if err := cmp.Or(syscall.Setgroups([]int{id}), syscall.Setgid(id), syscall.Setuid(id)); err != nil {
		return fmt.Errorf("root may not become user %d here (%w); start the container as that user", id, err)
	}
	return nil
}

// give changes the owner of a folder and of all that is in it, where it is another.
func give(dir string, id int) error {
	err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := os.Lstat(path)
		if err != nil {
			return err
		}
		if s, ok := info.Sys().(*syscall.Stat_t); ok && int(s.Uid) == id {
			return nil
		}
		if err := os.Lchown(path, id, id); !errors.Is(err, syscall.EROFS) { // whoever has to write there says so
			return err
		}
		return nil
	})
	if errors.Is(err, fs.ErrNotExist) { // who needs it says so
		return nil
	}
	return err
}

// replace becomes another program, with the same process id: signals of the container's engine reach it.
func replace(args []string) error {
	path, err := exec.LookPath(args[0])
	if err != nil {
		return fmt.Errorf("there is no program %s in this image; for a Gopherwood command, run: gopherwood %s", args[0], args[0])
	}
	logqueue.Flush()
	return fmt.Errorf("%s: %w", path, syscall.Exec(path, args, os.Environ()))
}
