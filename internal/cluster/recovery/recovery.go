// Package recovery is what "gopherwood cluster backup", "restore" and "recover" do on top of package replica: it chooses
// the member to back up and the survivor to recover from. A Service adds what its own state needs.
package recovery

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"

	"gopherwood/internal/engine/offline"
	"gopherwood/internal/platform/member"
	"gopherwood/internal/platform/vfs"
)

// Options say where the new data directory goes. For Recover, a ServerID of 0 is the one in Dir/myid, or else that of
// the only survivor.
type Options struct {
	offline.RestoreConfig
	Services []Service
}

// myIDFile is where a server with a zoo.cfg finds its number.
const myIDFile = "myid"

// Config is what package replica needs. It lets the sources lie inside the target, which may be the mount point of the only volume.
func (o *Options) Config(sources ...string) offline.RestoreConfig {
	c := o.RestoreConfig
	c.FS, c.Keep, c.Logger = o.Disk(), append(o.databases(), myIDFile), slog.New(slog.DiscardHandler)
	for _, source := range sources {
		if top := topInside(o.Dir, source); top != "" && top != "log" { // the new log would take that one's place
			c.Keep = append(c.Keep, top)
		}
	}
	return c
}

// topInside returns the entry of dir that path is or lies in; "" if there is none.
func topInside(dir, path string) string {
	dir, dirErr := filepath.Abs(dir)
	path, pathErr := filepath.Abs(path)
	rel, err := filepath.Rel(dir, path)
	if errors.Join(dirErr, pathErr, err) != nil || !filepath.IsLocal(rel) {
		return ""
	}
	top, _, _ := strings.Cut(rel, string(filepath.Separator))
	return top
}

// Restore makes a data directory from a backup, or from a snapshot file.
func Restore(o Options, backup io.Reader) (Summary, error) {
	return o.restore(o.Config(), func(c offline.RestoreConfig) (offline.BackupInfo, error) { return offline.Restore(c, backup) })
}

// RestoreFile is Restore by file name (offline.RestoreFile).
func RestoreFile(o Options, name string) (Summary, error) {
	return o.restore(o.Config(name), func(c offline.RestoreConfig) (offline.BackupInfo, error) { return offline.RestoreFile(c, name) })
}

func (o *Options) restore(c offline.RestoreConfig, from func(offline.RestoreConfig) (offline.BackupInfo, error)) (s Summary, err error) {
	c.LeftBehind = noteLeftBehind(&s.LeftBehind)
	for _, service := range o.Services {
		if service.Restore != nil {
			service.Restore(&c, &s)
		}
	}
	s.BackupInfo, err = from(c)
	return s, o.finish(c, err)
}

// finish completes a directory unless making it has failed.
func (o *Options) finish(c offline.RestoreConfig, err error) error {
	if err != nil || o.DryRun {
		return err
	}
	if err := WriteMyID(o.Disk(), o.Dir, member.Number(o.ServerID)); err != nil || o.FS != nil {
		return err
	}
	untouched := slices.DeleteFunc(slices.Clone(c.Keep), func(name string) bool { return slices.Contains(o.databases(), name) })
	if err := inheritOwner(o.Dir, untouched); err != nil && !errors.Is(err, fs.ErrPermission) { // some filesystems have fixed owners
		return fmt.Errorf("the data directory is complete, but belongs to root (%w); give it to the server's user with chown -R", err)
	}
	return nil
}

// myID is the server that the target directory names; 0: none.
func (o *Options) myID() uint16 {
	text, err := vfs.ReadFile(vfs.ReadOnly(o.Disk()), filepath.Join(o.Dir, myIDFile), maxMyIDBytes)
	if number, ok := member.ParseNumber(strings.TrimSpace(string(text))); ok && err == nil && o.Dir != "" {
		return member.Inside(number)
	}
	return 0
}

// CheckID reports a ServerID that contradicts the target's myid.
func (o *Options) CheckID() error {
	if have := o.myID(); have != 0 && o.ServerID != 0 && have != o.ServerID {
		return fmt.Errorf("--id is %d, but %s says %d", member.Number(o.ServerID), filepath.Join(o.Dir, myIDFile), member.Number(have))
	}
	return nil
}

// WriteMyID writes a server's number to where a server with a zoo.cfg looks for it. What another server left there would
// keep this one from starting.
func WriteMyID(fsys vfs.FS, dir string, number uint64) error {
	name := filepath.Join(dir, myIDFile)
	if err := vfs.WriteFile(fsys, name, fmt.Appendln(nil, number)); err != nil {
		return fmt.Errorf("the data directory is complete, except for the server ID (%w); write %d into %s", err, number, name)
	}
	return nil
}
