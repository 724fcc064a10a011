package cutover

import (
	"context"
	"errors"
	"fmt"
	"io"

	"gopherwood/internal/coord/admin/adminserver"
)

func (m *Migration) checkBackups(f *findings) {
	if err := m.Backups.Check(); err != nil {
		f.errorf("specify a new file in a writable directory with --backup", "the backup can't be written: %v", err)
	}
}

// backUp saves a state that is at least as new as s, and returns its size in bytes.
func (m *Migration) backUp(ctx context.Context, s *adminserver.Migration) (size int64, err error) {
	err = m.saveBackup(ctx, s, func(from Member, w io.Writer) error {
		size = 0
		return from.Backup(ctx, io.MultiWriter(w, (*byteCount)(&size)))
	})
	return size, err
}

// saveBackup has fetch copy a backup from a member that has the state and the last transaction of s. It tries one such
// member after the other.
func (m *Migration) saveBackup(ctx context.Context, s *adminserver.Migration, fetch func(from Member, w io.Writer) error) error {
	servers, err := m.reachable(ctx)
	if err != nil {
		return err
	}
	for _, n := range servers {
		if n.status.State != s.State || parseZxid(n.status.Zxid) < parseZxid(s.Zxid) || ctx.Err() != nil {
			continue
		}
		name, failed := m.Backups.Save(func(w io.Writer) error { return fetch(n, w) })
		if failed == nil {
			m.sayf("backup of transaction %s or later: %s", n.status.Zxid, name)
			return nil
		}
		err = failed
	}
	if err = errors.Join(err, ctx.Err()); err == nil {
		err = fmt.Errorf("no server that answers has transaction %s", s.Zxid)
	}
	return fmt.Errorf("writing the backup: %w", err)
}

// byteCount counts what is written to it.
type byteCount int64

func (c *byteCount) Write(p []byte) (int, error) {
	*c += byteCount(len(p))
	return len(p), nil
}
