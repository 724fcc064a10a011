package ark

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"syscall"
	"time"

	"gopherwood/ark"
)

const (
	soakVersionPause = 20 * time.Second
	soakSnapshot     = "/snapshot"
	soakClone        = "/clone"
)

// versionChurn takes snapshots of the directory of a fileChurn, and reads each after the originals have changed.
type versionChurn struct {
	source *fileChurn
	admin  *ark.Client

	files             *[soakFiles][]byte // of the snapshot; nil: there is none
	verified, refused int
}

func (v *versionChurn) step(ctx context.Context) error {
	if v.files != nil {
		if err := v.retire(ctx); err != nil {
			return err
		}
		v.files = nil
		v.verified++
	}
	v.source.mu.Lock()
	defer v.source.mu.Unlock()
	_, err := v.admin.Snapshots().Create(ctx, v.source.dir, soakSnapshot)
	if _, refused := errors.AsType[*ark.RefusedError](err); refused { // a write has failed in a fault
		v.refused++
		return nil
	}
	v.files = new(v.source.files)
	return err
}

// retire changes a clone of the snapshot through the mount, compares both with the record, and deletes them.
func (v *versionChurn) retire(ctx context.Context) error {
	if err := v.admin.Snapshots().Clone(ctx, soakSnapshot, soakClone); err != nil {
		return err
	}
	const changeEvery = 20
	clone := &fileChurn{reader: v.admin, dir: soakClone, files: *v.files}
	for i := v.verified % changeEvery; i < soakFiles; i += changeEvery {
		tail := pattern(uint64(v.verified), 100)
		if err := appendToFile(v.source.mount.path(clone.name(i)), tail); err != nil {
			return err
		}
		clone.files[i] = slices.Concat(clone.files[i], tail)
	}
	snapshot := &fileChurn{reader: v.admin, dir: soakSnapshot, files: *v.files}
	if err := errors.Join(clone.verifyAll(ctx), snapshot.verifyAll(ctx)); err != nil {
		return err
	}
	if err := os.WriteFile(v.source.mount.path(snapshot.name(0)), nil, 0o644); !errors.Is(err, syscall.EROFS) {
		return fmt.Errorf("overwriting a file of the snapshot: %v", err)
	}
	return errors.Join(v.admin.RemoveAll(ctx, soakClone), v.admin.Snapshots().Delete(ctx, soakSnapshot))
}
