package ops

import (
	"encoding/json"
	"errors"
	"hash/crc32"
	"io"
	"os"
	"path"
	"strings"

	"gopherwood/internal/platform/vfs"
	"gopherwood/internal/platform/vfs/vfstest"
	"gopherwood/internal/sim/bubble"
)

// Where a server keeps its data.
const (
	dataDir = "/data"
	logDir  = dataDir + "/log"
)

// logReads keeps a power cut from failing the reads of a process's Raft log.
type logReads struct {
	vfs.FS
	p *process
}

// OpenLog implements vfs.FS.
func (d logReads) OpenLog(name string, create bool) (vfs.File, bool, error) {
	f, direct, err := d.FS.OpenLog(name, create)
	if err == nil && !strings.Contains(strings.ToLower(name), "watermark") {
		f = logFile{f, d.p}
	}
	return f, direct, err
}

// Open implements vfs.FS.
func (d logReads) Open(name string) (vfs.File, error) {
	f, err := d.FS.Open(name)
	if err == nil && strings.HasSuffix(name, ".log") {
		f = logFile{f, d.p}
	}
	return f, err
}

type logFile struct {
	vfs.File
	p *process
}

// ReadAt implements vfs.File. A process outlives a power cut until the next step, and Raft panics if it can't read its
// log. So the process is disconnected, and the power returns for this read.
func (f logFile) ReadAt(b []byte, off int64) (int, error) {
	n, err := f.File.ReadAt(b, off)
	for errors.Is(err, vfstest.ErrPowerOff) {
		f.p.disconnect()
		f.p.disk.CutPower(1)
		n, err = f.File.ReadAt(b, off)
		f.p.disk.CutPower(0)
	}
	return n, err
}

func (w *world) newDisk() *vfstest.Mem {
	disk := vfstest.NewMem(w.Rand.Uint64())
	disk.SetDirect(w.Rand.IntN(2) == 0)
	return disk
}

func powerIsOff(disk *vfstest.Mem) bool {
	_, err := disk.List("/")
	return errors.Is(err, vfstest.ErrPowerOff)
}

func (w *world) readFile(disk vfs.FS, name string) []byte {
	size, err := disk.Stat(name)
	w.Must(err, "stat")
	f, err := disk.Open(name)
	w.Must(err, "open")
	defer f.Close()
	data := make([]byte, size)
	_, err = io.ReadFull(f, data)
	w.Must(err, "read")
	return data
}

// copyFiles copies a directory to another disk.
func (w *world) copyFiles(from vfs.FS, source string, to vfs.FS, dir string) {
	for _, name := range bubble.FilesIn(from, source, "") {
		target := dir + strings.TrimPrefix(name, source)
		w.Must(to.MkdirAll(path.Dir(target)), "copy")
		w.Must(vfs.WriteFile(to, target, w.readFile(from, name)), "copy")
	}
}

// removeFiles deletes files or empty directories durably.
func (w *world) removeFiles(disk vfs.FS, names ...string) {
	for _, name := range names {
		w.Must(errors.Join(disk.Remove(name), disk.SyncDir(path.Dir(name))), "remove")
	}
}

func (w *world) removeAll(disk vfs.FS, name string) {
	entries, _ := disk.List(name) // a file has none
	for _, entry := range entries {
		w.removeAll(disk, path.Join(name, entry))
	}
	w.removeFiles(disk, name)
}

// tempDir is a real directory, for code that takes no vfs.FS. It is removed with the run.
func (w *world) tempDir() string {
	dir, err := os.MkdirTemp("", "gopherwood-sim-")
	w.Must(err, "make a temporary directory")
	w.tempDirs = append(w.tempDirs, dir)
	return dir
}

// checksums has one for each file below dir.
func (w *world) checksums(disk vfs.FS, dir string) map[string]uint32 {
	sums := make(map[string]uint32)
	for _, name := range bubble.FilesIn(disk, dir, "") {
		sums[name] = crc32.ChecksumIEEE(w.readFile(disk, name))
	}
	return sums
}

// ensembleOn reads the ensemble's ID from the identity file (docs/format/identity.md); 0 if there is none.
func ensembleOn(disk *vfstest.Mem) uint64 { return ensembleIn(disk, dataDir) }

func ensembleIn(disk *vfstest.Mem, dir string) uint64 {
	var identity struct {
		Ensemble uint64 `json:"cluster_id"`
	}
	data, err := vfs.ReadFile(bubble.Clone(disk), dir+"/identity", maxFileBytes) // the clone has power
	if err != nil || json.Unmarshal(data, &identity) != nil {
		return 0
	}
	return identity.Ensemble
}
