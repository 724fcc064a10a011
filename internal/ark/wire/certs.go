package wire

import (
	"log/slog"

	"gopherwood/internal/certs"
)

// Certs opens the key material of a client or server, PEM files: its certificate, its key (empty: with it), and the
// authorities that sign everybody's. Both sides of a connection show a certificate.
func Certs(cert, key, authorities string, log *slog.Logger) (*certs.Source, error) {
	source, err := certs.Open(certs.Options{
		Name: "the file system", Log: log,
		Key:   certs.Store{Setting: "the certificate", File: cert, KeyFile: key},
		Trust: certs.Store{Setting: "the CA certificates", File: authorities},
	})
	if err != nil {
		return nil, err
	}
	source.Watch()
	return source, nil
}
