package entrypoint

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"gopherwood/internal/coord/config"
)

// sharedMemory is writable in Docker, Podman and Kubernetes even if the root file system is not.
const sharedMemory = "/dev/shm"

// isReadOnly says whether a directory is on a read-only file system.
func isReadOnly(dir string) bool {
	const readOnlyFlag = 1 // ST_RDONLY
	var stat syscall.Statfs_t
	return syscall.Statfs(dir, &stat) == nil && stat.Flags&readOnlyFlag != 0
}

// configFile is where the configuration file of that name is, or is generated: in dir, unless it is missing there and
// dir is read-only.
func (c *call) configFile(dir, name string) string {
	file := filepath.Join(dir, name)
	if exists(file) || !c.readOnly(dir) || !exists(c.root+sharedMemory) {
		return file
	}
	host, _ := os.Hostname() // containers may share the directory
	return filepath.Join(c.root+sharedMemory, "gopherwood-"+host, name)
}

// prepareConfig is configFile for an entry point. Outside of dir it starts afresh, with links to dir's other files,
// such as java.env.
func (c *call) prepareConfig(dir, name string) (string, error) {
	file := c.configFile(dir, name)
	substitute := filepath.Dir(file)
	if substitute == dir {
		return file, nil
	}
	entries, err := os.ReadDir(dir)
	if err == nil {
		err = os.RemoveAll(substitute)
	}
	if err == nil {
		err = os.Mkdir(substitute, 0o750)
	}
	for _, e := range entries {
		if err == nil {
			err = os.Symlink(filepath.Join(dir, e.Name()), filepath.Join(substitute, e.Name()))
		}
	}
	if err != nil {
		return "", cannotWrite(filepath.Dir(substitute), "or mount a writable volume at "+dir, err)
	}
	return file, nil
}

// chooseTempDir sends the server's temporary files, such as an uploaded snapshot, to its data directory if the usual
// directory is read-only.
func (c *call) chooseTempDir(cfg string) {
	if !c.readOnly(c.folder("TMPDIR", "/tmp")) {
		return
	}
	if loaded, err := config.Load(cfg); err == nil { // the server reports a wrong file
		c.setenv("TMPDIR", loaded.DataDir)
	}
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return !errors.Is(err, fs.ErrNotExist)
}
