package recovery

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"

	"gopherwood/internal/engine/lineage"
	"gopherwood/internal/engine/offline"
	"gopherwood/internal/platform/errclass"
	"gopherwood/internal/platform/vfs"
)

// SaveBackup writes a backup under another name first, so that a failure or a refusal leaves an earlier file as it is. The backup
// of an ancestor is kept: the ensemble may be a clone. kept is then its new name. If no file can be created there, the
// error is an errclass.Invalid.
func SaveBackup(name string, write func(*os.File) (offline.BackupInfo, error)) (kept string, err error) {
	f, err := os.CreateTemp(filepath.Dir(name), filepath.Base(name)+".*.part") // of its own, should two write at a time
	if err != nil {
		return "", fmt.Errorf("%w%.0w", err, errclass.Invalid) // %.0w wraps the class without its text
	}
	info, err := write(f)
	if err == nil {
		err = f.Sync()
	}
	err = cmp.Or(err, f.Close())
	if err == nil {
		kept, err = makeWay(name, info)
	}
	if err == nil {
		err = os.Rename(f.Name(), name)
	}
	if err != nil {
		return "", errors.Join(err, os.Remove(f.Name()))
	}
	return kept, vfs.OS().SyncDir(filepath.Dir(name))
}

// makeWay compares an existing file with the backup that is to replace it.
func makeWay(name string, info offline.BackupInfo) (kept string, err error) {
	if st, err := os.Stat(name); errors.Is(err, fs.ErrNotExist) || err == nil && !st.Mode().IsRegular() {
		return "", nil
	}
	f, err := os.Open(name)
	if err != nil {
		return "", fmt.Errorf("the existing file can't be compared with the new backup, and was not replaced: %w", err)
	}
	defer f.Close()
	old, err := offline.PeekBackup(f)
	if err != nil { // it is no backup, or of no use
		return "", nil
	}
	if err := CheckReplacement(name, old, info); err != nil || old.Ensemble == info.Ensemble {
		return "", err
	}
	kept = fmt.Sprintf("%s.%s-%d", name, old.Ensemble, old.Index)
	return kept, os.Rename(name, kept)
}

// CheckReplacement returns an offline.ErrDataLoss unless the new backup has all that the old one has, which is in the file name.
func CheckReplacement(name string, old, new offline.BackupInfo) error {
	v := lineage.Compare(LineageOf(new), LineageOf(old))
	concurrent := old.Ensemble == new.Ensemble && new.Complete && old.Time.Sub(new.Time).Abs() < concurrentBackups
	if v.Relation == lineage.Contained || concurrent {
		return nil
	}
	return fmt.Errorf("%w: %s holds %s, and was not replaced by a backup of ensemble %s. If these are the right servers, move the file away or choose another name",
		offline.ErrDataLoss, name, v.Amount(0), new.Ensemble)
}

// LineageOf says whose data a backup holds, and how far that goes.
func LineageOf(b offline.BackupInfo) lineage.Lineage {
	ensemble, _ := strconv.ParseUint(b.Ensemble, 16, 64) // a snapshot file does not say, and is foreign to all
	end := lineage.Point{Term: b.Term, Index: b.Index}
	if !b.Time.IsZero() {
		end.TimeMs = b.Time.UnixMilli()
	}
	return lineage.Of(b.Ancestors, ensemble, end)
}
