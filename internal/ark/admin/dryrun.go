package admin

import (
	"context"
	"crypto/x509"
	"log/slog"
	"time"

	"gopherwood/ark"
	"gopherwood/internal/ark/common/wire"
)

// CheckRole returns the error that the servers would give a client whose certificate lacks a role. It is for dry runs,
// which send only reads.
func CheckRole(files ark.TLS, need wire.Role) error {
	if files.CertFile == "" {
		return nil
	}
	source, err := wire.Certs(files.CertFile, files.KeyFile, files.CAFile, slog.New(slog.DiscardHandler))
	if err != nil {
		return err
	}
	defer source.Close()
	peer := wire.NewPeer("", []*x509.Certificate{source.Own()})
	return peer.Require(need)
}

// CountExpiring returns how many files and directories have been in the trash for longer than a retention.
func CountExpiring(ctx context.Context, trash ark.Trash, retention time.Duration) (int64, error) {
	count := func(since time.Time) (files int64, err error) {
		all, _, err := trash.Removals(ctx, ark.TrashFilter{Since: since})
		for _, r := range all {
			files += r.Files
		}
		return files, err
	}
	all, err := count(time.Time{})
	if err != nil || retention == 0 {
		return all, err
	}
	kept, err := count(time.Now().Add(-retention))
	return max(0, all-kept), err
}
