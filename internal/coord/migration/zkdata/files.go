package zkdata

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"gopherwood/internal/platform/lists"
	"gopherwood/internal/platform/textfile"
)

// Absent is the value of a number whose file is not there.
const Absent int64 = -1

// versionDir is where ZooKeeper keeps its files, below dataDir and below dataLogDir.
const versionDir = "version-2"

// Files lists the contents of a ZooKeeper data directory.
type Files struct {
	Snapshots []File // newest first; if one cannot be read, ZooKeeper takes the one before
	Logs      []File // oldest first
	MyID      int64  // Absent if there is none

	// NextConfig is the path of a zoo.cfg.dynamic.next, or empty. That file exists while a reconfig is uncommitted, and
	// can keep an ensemble from electing a leader. It is next to zoo.cfg, so Find may miss it.
	NextConfig string
}

// A File is a snapshot or a log.
type File struct {
	Path string
	Zxid int64 // from its name: the last transaction fully in a snapshot, or the first one in a log
}

// Find lists the files in a server's dataDir, and its logs in dataLogDir if zoo.cfg sets one; logDir is empty
// otherwise. Either may also be a version-2 directory itself, or any directory that the files were copied to. Only
// names and small files are read. Errors include a remedy.
func Find(dataDir, logDir string) (*Files, error) {
	dataDir = filepath.Clean(dataDir)
	data, dataNames, err := open(dataDir)
	if err != nil {
		return nil, err
	}
	logs, logNames := data, dataNames
	if logDir != "" {
		if logs, logNames, err = open(logDir); err != nil {
			return nil, err
		}
	}
	f := &Files{Snapshots: matching(data, dataNames, snapshotZxid), Logs: matching(logs, logNames, logZxid)}
	slices.Reverse(f.Snapshots)
	if len(f.Snapshots) == 0 && len(f.Logs) == 0 {
		return nil, nothingIn(dataDir, dataNames)
	}
	top := dataDir
	if data == dataDir && filepath.Base(data) == versionDir {
		top = filepath.Dir(data)
	}
	if next, _ := filepath.Glob(filepath.Join(escaped(top), "*.dynamic.next")); len(next) > 0 {
		f.NextConfig = next[0]
	}
	if f.MyID, err = readNumber(filepath.Join(top, "myid")); err != nil {
		return nil, err
	}
	return f, nil
}

// open returns the directory that holds dir's files, and the names in it.
func open(dir string) (string, []string, error) {
	dir = filepath.Clean(dir)
	names, err := list(dir)
	if err == nil && slices.Contains(names, versionDir) {
		dir = filepath.Join(dir, versionDir)
		names, err = list(dir)
	}
	return dir, names, err
}

// list returns the names in a directory.
func list(dir string) ([]string, error) {
	entries, err := os.ReadDir(dir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, fmt.Errorf("there is no directory %s: specify the dataDir from zoo.cfg: %w", dir, err)
	case errors.Is(err, fs.ErrPermission):
		return nil, fmt.Errorf("this user may not read %s: run as ZooKeeper's user, or copy "+
			"the directory: %w", dir, err)
	case errors.Is(err, syscall.ENOTDIR):
		return nil, fmt.Errorf("%s is a file: specify the dataDir from zoo.cfg: %w", dir, err)
	case err != nil:
		return nil, fmt.Errorf("cannot list ZooKeeper's files: %w", err)
	}
	return lists.Map(entries, os.DirEntry.Name), nil
}

// matching returns the files whose name has a zxid, in ascending order.
func matching(dir string, names []string, zxid func(name string) (string, bool)) []File {
	var files []File
	for _, name := range names {
		hex, ok := zxid(name)
		if !ok {
			continue
		}
		if z, err := strconv.ParseInt(hex, 16, 64); err == nil && z >= 0 {
			files = append(files, File{Path: filepath.Join(dir, name), Zxid: z})
		}
	}
	slices.SortStableFunc(files, func(a, b File) int { return cmp.Compare(a.Zxid, b.Zxid) })
	return files
}

func snapshotZxid(name string) (string, bool) {
	name = strings.TrimSuffix(strings.TrimSuffix(name, ".gz"), ".snappy")
	return strings.CutPrefix(name, "snapshot.")
}

func logZxid(name string) (string, bool) { return strings.CutPrefix(name, "log.") }

// nothingIn returns the error for a directory without ZooKeeper's files, with a guess at the mistake.
func nothingIn(dir string, names []string) error {
	const give = "specify the dataDir from zoo.cfg"
	if len(names) == 0 {
		return fmt.Errorf("%s is empty: %s", dir, give)
	}
	if slices.Contains(names, "identity") && slices.Contains(names, "log") {
		return fmt.Errorf("%s is a Gopherwood data directory, not a ZooKeeper one: %s", dir, give)
	}
	if below, _ := filepath.Glob(filepath.Join(escaped(dir), "*", versionDir)); len(below) > 0 {
		return fmt.Errorf("%s has no ZooKeeper snapshots or logs; did you mean %s?",
			dir, filepath.Dir(below[0]))
	}
	return fmt.Errorf("%s has no ZooKeeper snapshots or logs: %s", dir, give)
}

// escaped escapes dir for filepath.Glob.
func escaped(dir string) string {
	return strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`).Replace(dir)
}

// readNumber returns the decimal number that a file holds, or Absent.
func readNumber(path string) (int64, error) {
	text, err := textfile.ReadBytes(path, maxSmallFile)
	if errors.Is(err, fs.ErrNotExist) {
		return Absent, nil
	}
	if err != nil {
		return Absent, fmt.Errorf("cannot read ZooKeeper's file %s: %w", path, err)
	}
	n, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64)
	if err != nil || n < 0 {
		return Absent, &CorruptError{File: path, Reason: fmt.Sprintf("it should contain one number but contains %.40q; ZooKeeper rejects "+
			"that too. Use a copy of the directory without this file", text)}
	}
	return n, nil
}
