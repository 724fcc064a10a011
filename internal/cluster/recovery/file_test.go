package recovery

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gopherwood/internal/engine/lineage"
	"gopherwood/internal/engine/offline"
	"gopherwood/internal/platform/errclass"
)

// Ensembles: two that were rebuilt from the original, an hour and two hours after backupEpoch, and another.
var (
	backupEpoch = time.Date(2026, 6, 1, 0, 0, 0, 0, time.UTC)
	original    = uint64(0xabcd_0000_0000_0001)
	rebuilt     = lineage.Successor(original, backupEpoch.Add(time.Hour).UnixMilli(), 0)
	sibling     = lineage.Successor(original, backupEpoch.Add(2*time.Hour).UnixMilli(), 0)
	unrelated   = uint64(0x1111_0000_0000_0001)
)

// backupOf describes a complete backup at an index, which is taken as many minutes after backupEpoch.
func backupOf(ensemble, index uint64, ancestors ...lineage.Stage) offline.BackupInfo {
	return offline.BackupInfo{
		Ensemble: fmt.Sprintf("%016x", ensemble), Term: 1, Index: index, Time: backupEpoch.Add(time.Duration(index) * time.Minute),
		Complete: true, Ancestors: lineage.Lineage(ancestors).String(),
	}
}

func originalUpTo(index uint64) lineage.Stage {
	return lineage.Stage{Ensemble: original, End: lineage.Point{Term: 1, Index: index, TimeMs: backupOf(original, index).Time.UnixMilli()}}
}

func TestCheckReplacement(t *testing.T) {
	with := func(b offline.BackupInfo, change func(*offline.BackupInfo)) offline.BackupInfo { change(&b); return b }
	old := backupOf(original, 20)
	concurrent := with(backupOf(original, 19), func(b *offline.BackupInfo) { b.Time = old.Time.Add(-concurrentBackups / 2) })
	olderRelease := with(old, func(b *offline.BackupInfo) { b.Complete = false })
	consented := originalUpTo(10)
	consented.Consent = true
	for name, c := range map[string]struct {
		old, new offline.BackupInfo
		refusal  string
	}{
		"later":                            {old, backupOf(original, 21), ""},
		"the same":                         {old, old, ""},
		"earlier":                          {old, backupOf(original, 17), "3 newer batches of writes"},
		"concurrent":                       {old, concurrent, ""},
		"concurrent, but stale":            {old, with(concurrent, func(b *offline.BackupInfo) { b.Complete, b.Stale = false, true }), "1 newer batch"},
		"unrelated":                        {old, backupOf(unrelated, 30), "the unrelated data"},
		"unrelated, at the same time":      {old, backupOf(unrelated, 20), "the unrelated data"},
		"rebuilt from it":                  {old, backupOf(rebuilt, 90, originalUpTo(20)), ""},
		"rebuilt from an earlier state":    {old, backupOf(rebuilt, 90, originalUpTo(10)), "10 newer batches"},
		"rolled back with consent":         {old, backupOf(rebuilt, 90, consented), "10 newer batches"},
		"the ensemble that was replaced":   {backupOf(rebuilt, 90, originalUpTo(20)), backupOf(original, 100), "newer batches"},
		"another rebuild":                  {backupOf(rebuilt, 90, originalUpTo(20)), backupOf(sibling, 200, originalUpTo(20)), "newer batches"},
		"over an older release's":          {olderRelease, backupOf(original, 21), ""},
		"over an older release's, earlier": {olderRelease, backupOf(original, 19), "1 newer batch"},
		"rebuilt by an older release":      {old, backupOf(rebuilt, 90), "possibly newer data"},
		"over a snapshot file":             {offline.BackupInfo{Term: 1, Index: 5}, old, "the unrelated data"},
	} {
		err := CheckReplacement("backup.gw", c.old, c.new)
		if c.refusal == "" && err != nil || c.refusal != "" && (!errors.Is(err, offline.ErrDataLoss) || !strings.Contains(err.Error(), c.refusal)) {
			t.Errorf("%s: %v, want %q", name, err, c.refusal)
		}
	}
}

// backupFiles makes backup files that differ only in their headers.
type backupFiles struct {
	index    uint64
	snapshot []byte
}

func newBackupFiles(t *testing.T) backupFiles {
	t.Helper()
	c := offline.RestoreConfig{Dir: t.TempDir(), ServerID: 1, Logger: slog.New(slog.DiscardHandler)}
	err := offline.Seed(c, func(w io.Writer) error { _, err := io.WriteString(w, "state"); return err })
	names, _ := filepath.Glob(filepath.Join(c.Dir, "log", "*.snap"))
	if err != nil || len(names) != 1 {
		t.Fatal(names, err)
	}
	snapshot, err := os.ReadFile(names[0])
	info, peekErr := offline.PeekBackup(bytes.NewReader(snapshot))
	if err := errors.Join(err, peekErr); err != nil {
		t.Fatal(err)
	}
	return backupFiles{info.Index, snapshot}
}

func (f backupFiles) of(info offline.BackupInfo) string {
	head, _ := json.Marshal(info) // it has only numbers, strings and a time
	return fmt.Sprintf("gopherwood backup 1\n%s\n%s", head, f.snapshot)
}

func contents(t *testing.T, dir string) map[string]string {
	t.Helper()
	files := map[string]string{}
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		b, readErr := os.ReadFile(filepath.Join(dir, e.Name()))
		files[e.Name()], err = string(b), errors.Join(err, readErr)
	}
	if err != nil {
		t.Fatal(err)
	}
	return files
}

func TestSaveBackup(t *testing.T) {
	const name, fresh = "backup.gw", "the new backup"
	files := newBackupFiles(t)
	at := files.index
	old := files.of(backupOf(original, at))
	olderRelease := fmt.Sprintf("gopherwood backup 1\n"+`{"index":%d,"term":1,"ensemble":"%016x","server":1,"machine":"*server.Server","time":%q,"size":%d}`+"\n%s",
		at, original, backupOf(original, at).Time.Format(time.RFC3339), len(files.snapshot), files.snapshot)
	keptName := fmt.Sprintf("%s.%016x-%d", name, original, at)
	for what, c := range map[string]struct {
		existing string // "": there is no file
		new      offline.BackupInfo
		fails    error // the writing
		want     error
		kept     bool
	}{
		"first":                        {new: backupOf(original, at)},
		"later":                        {existing: old, new: backupOf(original, at+1)},
		"earlier":                      {existing: old, new: backupOf(original, at-1), want: offline.ErrDataLoss},
		"unrelated":                    {existing: old, new: backupOf(unrelated, at+1), want: offline.ErrDataLoss},
		"descendant":                   {existing: old, new: backupOf(rebuilt, 90, originalUpTo(at)), kept: true},
		"descendant that lacks writes": {existing: old, new: backupOf(rebuilt, 90, originalUpTo(at-1)), want: offline.ErrDataLoss},
		"older release, later":         {existing: olderRelease, new: backupOf(original, at+1)},
		"older release, unrelated":     {existing: olderRelease, new: backupOf(unrelated, at+1), want: offline.ErrDataLoss},
		"older release, descendant":    {existing: olderRelease, new: backupOf(rebuilt, 90, originalUpTo(at)), kept: true},
		"over a file that is none":     {existing: "notes", new: backupOf(original, at)},
		"interrupted":                  {existing: old, new: backupOf(original, at+1), fails: io.ErrUnexpectedEOF, want: io.ErrUnexpectedEOF},
	} {
		t.Run(what, func(t *testing.T) {
			dir := t.TempDir()
			if c.existing != "" {
				if err := os.WriteFile(filepath.Join(dir, name), []byte(c.existing), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			kept, err := SaveBackup(filepath.Join(dir, name), func(w *os.File) (offline.BackupInfo, error) {
				_, err := io.WriteString(w, fresh)
				return c.new, errors.Join(err, c.fails)
			})
			want, wantKept := map[string]string{name: fresh}, ""
			if c.want != nil {
				want[name] = c.existing
			} else if c.kept {
				want[keptName], wantKept = c.existing, filepath.Join(dir, keptName)
			}
			if got := contents(t, dir); !errors.Is(err, c.want) || kept != wantKept || !maps.Equal(got, want) {
				t.Errorf("%v, kept %q, files %.30q\nwant %v, %q, %.30q", err, kept, got, c.want, wantKept, want)
			}
		})
	}
}

func TestSaveBackupFindsABadTargetBeforeTheDownload(t *testing.T) {
	_, err := SaveBackup(filepath.Join(t.TempDir(), "missing", "backup.gw"), func(*os.File) (offline.BackupInfo, error) {
		t.Error("the backup was requested")
		return offline.BackupInfo{}, nil
	})
	if !errors.Is(err, errclass.Invalid) {
		t.Error(err)
	}
}
