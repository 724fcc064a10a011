package admin

import (
	"crypto/x509"
	"log/slog"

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
