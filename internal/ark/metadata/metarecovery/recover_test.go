package metarecovery

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gopherwood/internal/ark/common/codec"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/engine/offline"
)

// arkBackups returns a backup of a file system with /saved, and a later one that also has /logged.
func arkBackups(t *testing.T, fileSystem uint64) (all [2][]byte) {
	m := startArk(t, t.TempDir())
	_, err := m.Replica().Do(t.Context(), codec.Append(nil, &wire.Command{Op: wire.OpBootstrap, ID: fileSystem}))
	must(t, err)
	m.session = m.do(wire.OpOpenSession, "").Session
	for i, path := range []string{"/saved", "/logged"} {
		var b bytes.Buffer
		m.do(wire.OpMkdir, path)
		_, err = m.Replica().Backup(t.Context(), &b)
		must(t, err)
		all[i] = b.Bytes()
	}
	must(t, m.Close())
	return all
}

// dataDirWith returns a data directory whose disk has backups, named in the reverse order.
func dataDirWith(t *testing.T, backups ...[]byte) string {
	dir := t.TempDir()
	store := filepath.Join(dir, "disk", "backups", "5")
	must(t, os.MkdirAll(store, 0o700))
	for i, b := range backups {
		must(t, os.WriteFile(filepath.Join(store, string(rune('z'-i))+".backup"), b, 0o600))
	}
	return dir
}

func TestRecoverArkFromBackups(t *testing.T) {
	own := arkBackups(t, 5)
	for name, tt := range map[string]struct {
		newest []byte
		want   string
	}{
		"intact":    {own[1], "/saved/logged"},
		"truncated": {own[1][:len(own[1])-1], "/saved"},
		"empty":     {nil, "/saved"},
	} {
		t.Run(name, func(t *testing.T) {
			o := Options{DataDir: dataDirWith(t, own[0], tt.newest), ServerID: 1}
			master := filepath.Join(o.DataDir, "master")
			if _, err := Recover(o); !errors.Is(err, offline.ErrDataLoss) {
				t.Errorf("without consent: %v", err)
			}
			if _, err := os.Stat(master); err == nil {
				t.Error("the metadata was rebuilt without consent")
			}
			o.AllowDataLoss = true
			r, err := Recover(o)
			must(t, err)
			if warns := strings.Contains(r.String(), "can't be used"); warns != (name != "intact") {
				t.Errorf("the report:\n%s", r)
			}
			if r, err = Recover(o); err != nil || r.SetAside != master+".old-1" {
				t.Fatalf("repeated: %+v, %v", r, err)
			}
			wantDirectories(t, master, tt.want)
		})
	}
}

func TestRecoverArkPrefersASurvivorToItsBackup(t *testing.T) {
	survivor, backup := arkSurvivor(t)
	dir := dataDirWith(t, backup.Bytes())
	must(t, os.CopyFS(filepath.Join(dir, "master"), os.DirFS(survivor)))
	_, err := Recover(Options{DataDir: dir})
	must(t, err)
	wantDirectories(t, filepath.Join(dir, "master"), "/saved/logged")
}

func TestRecoverArkRefuses(t *testing.T) {
	own, other := arkBackups(t, 5), arkBackups(t, 6)
	for want, o := range map[string]Options{
		"no usable copy":                     {DataDir: dataDirWith(t), ServerID: 1},
		"belong to different file systems":   {DataDir: dataDirWith(t, own[0], other[1]), ServerID: 1},
		"run this on one of the servers [1]": {DataDir: dataDirWith(t, own[0]), ServerID: 4},
		"give that with --id":                {DataDir: dataDirWith(t, own[0])},
	} {
		o.AllowDataLoss = true
		if _, err := Recover(o); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
		if entries, _ := os.ReadDir(o.DataDir); len(entries) != 1 {
			t.Errorf("after %q, the directory has %v", want, entries)
		}
	}
}
