package leader

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
)

// upload sends what is written to it to several storage servers. It goes on without those that fail.
type upload struct {
	ctx     context.Context
	storage Storage
	holders []uint16
	errs    []error // by holder
	piece   wire.BackupPiece
	buffer  []byte
	waited  time.Duration // for slower holders than the fastest
}

// Write implements io.Writer.
func (u *upload) Write(data []byte) (int, error) {
	u.buffer = append(u.buffer, data...)
	if len(u.buffer) < backupPiece {
		return len(data), nil
	}
	return len(data), u.send()
}

// finish returns when the holders have verified and stored the backup.
func (u *upload) finish() error {
	if len(u.buffer) > 0 {
		if err := u.send(); err != nil {
			return err
		}
	}
	return u.send()
}

func (u *upload) send() error {
	timeout := backupTimeout
	if len(u.buffer) == 0 {
		timeout += backupTimeout * time.Duration(u.piece.Offset/(100<<20))
	}
	ctx, cancel := context.WithTimeout(u.ctx, timeout)
	defer cancel()
	var calls sync.WaitGroup
	first := sync.OnceValue(time.Now)
	for i, id := range u.holders {
		if u.errs[i] != nil {
			continue
		}
		calls.Go(func() {
			to := topology.TargetOf(0, topology.SlotOf(id, 0))
			if _, err := u.storage.Call(ctx, to, wire.KindBackup, &u.piece, u.buffer, nil, nil); err != nil {
				u.errs[i] = fmt.Errorf("server %d: %w", id, err)
			} else {
				first()
			}
		})
	}
	began := time.Now()
	calls.Wait()
	if !slices.Contains(u.errs, nil) {
		u.waited += time.Since(began)
		return u.errs[0]
	}
	u.waited += time.Since(first())
	u.piece.Offset, u.buffer = u.piece.Offset+int64(len(u.buffer)), nil // a call that has failed may still use it
	return nil
}
