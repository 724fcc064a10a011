package cutover

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"gopherwood/internal/migration/migrate"
	"gopherwood/internal/server"
	"gopherwood/internal/vfs"
)

// FilesOptions say which files a rollback writes.
type FilesOptions struct {
	FS       vfs.FS          // that has Dir; nil: the machine's
	Dir      string          // empty, absent, or the output of an earlier attempt
	Version  migrate.Version // of the ZooKeeper that will start on them
	NoDigest bool            // for a ZooKeeper with digest.enabled=false
	Gone     Gone            // servers that can't be asked whether they run
	DryRun   bool
}

// BackByFiles has the ensemble stop serving, and writes the files from which stock ZooKeepers start.
func (m *Migration) BackByFiles(ctx context.Context, o FilesOptions) (*migrate.Exported, error) {
	s, err := m.Ensemble.Status(ctx)
	if err != nil {
		return nil, err
	}
	if err := m.stopServing(ctx, s); err != nil {
		return nil, err
	}
	done, err := m.export(ctx, o)
	if err != nil {
		return nil, fmt.Errorf("%w. Nobody is served meanwhile: try again, or go on here with --undo", err)
	}
	return done, nil
}

// export writes the files from a member that has stopped serving. Nothing is written after that, so its state is final
// and needs no quorum.
func (m *Migration) export(ctx context.Context, o FilesOptions) (*migrate.Exported, error) {
	members, err := m.Ensemble.Members()
	if err != nil {
		return nil, err
	}
	for _, from := range members {
		s, askErr := from.Status(ctx)
		if askErr == nil && s.State == "returned" {
			return exportFrom(ctx, from, o)
		}
		err = errors.Join(err, askErr)
	}
	return nil, errors.Join(errors.New("no server has the last state yet"), err)
}

func exportFrom(ctx context.Context, from Member, o FilesOptions) (*migrate.Exported, error) {
	file, err := os.CreateTemp("", "gopherwood-back-*")
	if err != nil {
		return nil, err
	}
	defer os.Remove(file.Name())
	defer file.Close()
	if err := from.Backup(ctx, file); err != nil {
		return nil, err
	}
	if _, err := file.Seek(0, io.SeekStart); err != nil {
		return nil, err
	}
	t, err := migrate.ReadBackup(file, server.TreeOptions)
	if err != nil {
		return nil, err
	}
	return migrate.Write(vfs.OS(), t, o.Version, o.Dir, o.NoDigest)
}
