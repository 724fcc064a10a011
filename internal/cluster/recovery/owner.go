package recovery

import (
	"io/fs"
	"os"
	"slices"
	"strings"
	"syscall"
)

// inheritOwner gives the files that root has made in a data directory to the directory's owner, who runs the server.
// Entries named in keep, and data set aside, were there before, and stay as they are.
func inheritOwner(dir string, keep []string) error {
	return GiveToOwner(dir, dir, func(name string) bool {
		return name == "lost+found" || strings.HasPrefix(name, "old") || name != myIDFile && slices.Contains(keep, name)
	})
}

// GiveToOwner gives dir and what is in it to the owner of the data directory, except for the entries to keep.
func GiveToOwner(dataDir, dir string, keep func(name string) bool) error {
	if os.Geteuid() != 0 {
		return nil
	}
	root, err := os.OpenRoot(dir) // no symbolic link leads out of it
	if err != nil {
		return err
	}
	defer root.Close()
	info, err := os.Stat(dataDir)
	if err != nil {
		return err
	}
	owner, ok := info.Sys().(*syscall.Stat_t)
	if !ok || owner.Uid == 0 {
		return nil
	}
	return fs.WalkDir(root.FS(), ".", func(name string, e fs.DirEntry, err error) error {
		switch kept := keep(name); {
		case err != nil:
			return err
		case kept && e.IsDir():
			return fs.SkipDir
		case kept:
			return nil
		}
		return root.Lchown(name, int(owner.Uid), int(owner.Gid))
	})
}
