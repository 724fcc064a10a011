package ops

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"path"
	"strings"

	"gopherwood/internal/server"
	"gopherwood/internal/sim/bubble"
	"gopherwood/internal/vfs"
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
	for errors.Is(err, vfs.ErrPowerOff) {
		f.p.disconnect()
		f.p.disk.CutPower(1)
		n, err = f.File.ReadAt(b, off)
		f.p.disk.CutPower(0)
	}
	return n, err
}

func (w *world) newDisk() *vfs.Mem {
	disk := vfs.NewMem(w.rng.Uint64())
	disk.SetDirect(w.rng.IntN(2) == 0)
	return disk
}

func powerIsOff(disk *vfs.Mem) bool {
	_, err := disk.List("/")
	return errors.Is(err, vfs.ErrPowerOff)
}

func (w *world) readFile(disk vfs.FS, name string) []byte {
	size, err := disk.Stat(name)
	w.must(err, "stat")
	f, err := disk.Open(name)
	w.must(err, "open")
	defer f.Close()
	data := make([]byte, size)
	_, err = io.ReadFull(f, data)
	w.must(err, "read")
	return data
}

// copyData copies a server's data directory to dir on another disk.
func (w *world) copyData(from, to vfs.FS, dir string) {
	for _, name := range bubble.FilesIn(from, dataDir, "") {
		target := dir + strings.TrimPrefix(name, dataDir)
		w.must(to.MkdirAll(path.Dir(target)), "copy")
		data := w.readFile(from, name)
		if path.Base(name) == "local" { // a recovery goes by the state machine's Go type, and ours is a wrapper
			data = bytes.Replace(data, fmt.Appendf(nil, "%T", &process{}), fmt.Appendf(nil, "%T", &server.Server{}), 1)
		}
		w.must(vfs.WriteFile(to, target, data), "copy")
	}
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
func ensembleOn(disk *vfs.Mem) uint64 {
	var identity struct {
		Ensemble uint64 `json:"cluster_id"`
	}
	data, err := vfs.ReadFile(bubble.Clone(disk), dataDir+"/identity", maxFileBytes) // the clone has power
	if err != nil || json.Unmarshal(data, &identity) != nil {
		return 0
	}
	return identity.Ensemble
}
