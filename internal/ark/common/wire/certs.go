package wire

import (
	"log/slog"

	"gopherwood/internal/platform/certs"
)

// Certs opens the PEM files of a client or server for mutual TLS: its certificate, its key (empty: in the certificate
// file), and the CA certificates.
func Certs(cert, key, authorities string, log *slog.Logger) (*certs.Source, error) {
	source, err := certs.Open(certs.Options{
		Name: "the file system", Log: log, Revoke: true,
		Key:   certs.Store{Setting: "the certificate", File: cert, KeyFile: key},
		Trust: certs.Store{Setting: "the CA certificates", File: authorities},
	})
	if err != nil {
		return nil, err
	}
	source.Watch()
	return source, nil
}
