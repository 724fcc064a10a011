package localapi

import (
	"errors"
	"fmt"
	"hash/fnv"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

// DefaultSocket returns the socket for a mount point or another label, in the directory where clients look. It creates
// that directory.
func DefaultSocket(label string) (string, error) {
	dir := "/run/gopherwood-sockets"
	if os.Geteuid() != 0 { // not XDG_RUNTIME_DIR, which batch jobs lack, and which is removed at logout
		dir = "/tmp/gopherwood-sockets-" + strconv.Itoa(os.Geteuid())
	}
	if err := ensureOwnDir(dir); err != nil {
		return "", err
	}
	name := strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' {
			return r
		}
		return '-'
	}, filepath.Base(label))
	hash := fnv.New32a()
	hash.Write([]byte(label))
	return filepath.Join(dir, fmt.Sprintf("%.*s-%08x.sock", maxLabelBytes, name, hash.Sum32())), nil
}

func ensureOwnDir(dir string) error {
	if err := os.Mkdir(dir, 0o755); err == nil {
		return os.Chmod(dir, 0o755) // whatever the umask
	} else if !errors.Is(err, fs.ErrExist) {
		return err
	}
	info, err := os.Lstat(dir)
	if err == nil && (!info.IsDir() || int(info.Sys().(*syscall.Stat_t).Uid) != os.Geteuid() || info.Mode()&0o022 != 0) {
		return fmt.Errorf("%s is not a directory that only this user can write to", dir)
	}
	return err
}

// ReachableByAll reports whether every user may search the directories above a path.
func ReachableByAll(path string) bool {
	for path != filepath.Dir(path) {
		path = filepath.Dir(path)
		if info, err := os.Stat(path); err != nil || info.Mode()&0o011 != 0o011 {
			return false
		}
	}
	return true
}

// listen binds a socket, in place of one whose process has died.
func listen(path string, mode fs.FileMode) (*net.UnixListener, error) {
	if len(path) > maxSocketPath {
		return nil, fmt.Errorf("its path has %d bytes, and the limit is %d", len(path), maxSocketPath)
	}
	addr := &net.UnixAddr{Name: path, Net: "unix"}
	if info, err := os.Lstat(path); err == nil {
		if info.Mode().Type() != fs.ModeSocket {
			return nil, errors.New("it exists, and is not a socket")
		}
		c, err := net.DialUnix("unix", nil, addr)
		if err == nil {
			_ = c.Close() // nothing was sent
			return nil, errors.New("another process is serving it")
		}
		if errors.Is(err, syscall.ECONNREFUSED) {
			_ = os.Remove(path) // ListenUnix reports the consequence
		}
	}
	l, err := net.ListenUnix("unix", addr)
	if err != nil {
		return nil, err
	}
	if err := os.Chmod(path, mode); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}
