package cliutil

import (
	"cmp"
	"crypto/tls"
	"log/slog"
	"os"

	"github.com/spf13/pflag"

	"gopherwood/internal/platform/certs"
	"gopherwood/internal/platform/certs/keystore"
)

// Variables that stand for the shell's flags of TLS.
const (
	tlsCAVariable   = "GOPHERWOOD_TLS_CA"
	tlsCertVariable = "GOPHERWOOD_TLS_CERT"
	tlsKeyVariable  = "GOPHERWOOD_TLS_KEY"

	tlsPasswordVariable = "GOPHERWOOD_TLS_PASSWORD"
)

// ClientTLS is how the shell connects with TLS.
type ClientTLS struct {
	on           bool
	files        PEMFiles
	passwordFile string
	serverName   string
}

// Flags adds the flags to a command.
func (t *ClientTLS) Flags(f *pflag.FlagSet) {
	f.BoolVar(&t.on, "tls", false, "connect with TLS and trust the system's CAs")
	f.StringVar(&t.files.CA, "tls-ca", "", "connect with TLS and trust the CAs in this file (PEM, PKCS #12 or JKS); overrides "+tlsCAVariable)
	f.StringVar(&t.files.Cert, "tls-cert", "", "client certificate file for mutual TLS; overrides "+tlsCertVariable)
	f.StringVar(&t.files.Key, "tls-key", "", "PEM private key file (default: "+tlsKeyVariable+", or read from --tls-cert)")
	f.StringVar(&t.passwordFile, "tls-password-file", "", "file with the password of --tls-cert, --tls-key and --tls-ca; alternatively, "+tlsPasswordVariable+" can hold the password itself")
	f.StringVar(&t.serverName, "tls-server-name", "", "name to verify in the server's certificate (default: the host dialed)")
	GroupFlags(f, "TLS", "tls", "tls-ca", "tls-cert", "tls-key", "tls-password-file", "tls-server-name")
}

// Asked says whether the command line asks for TLS. The variables alone do not where plain connections are the rule.
func (t *ClientTLS) Asked() bool { return t.on || t.files.CA != "" || t.files.Cert != "" }

// HasTLSVariables reports whether the environment asks for TLS.
func HasTLSVariables() bool { return os.Getenv(tlsCAVariable)+os.Getenv(tlsCertVariable) != "" }

// Config is the configuration for connections; nil: they are plain.
func (t *ClientTLS) Config() (*tls.Config, error) {
	ca, cert := cmp.Or(t.files.CA, os.Getenv(tlsCAVariable)), cmp.Or(t.files.Cert, os.Getenv(tlsCertVariable))
	key := cmp.Or(t.files.Key, os.Getenv(tlsKeyVariable))
	if !t.on && ca == "" && cert == "" {
		if t.files.Key != "" || t.serverName != "" || t.passwordFile != "" {
			return nil, Usagef("--tls-key, --tls-password-file and --tls-server-name require TLS; add --tls, --tls-ca or --tls-cert")
		}
		return nil, nil
	}
	password := cmp.Or(os.Getenv(tlsPasswordVariable), os.Getenv(PasswordVariable))
	source, err := certs.Open(certs.Options{
		DialOnly: true, KeyStores: keystore.Reader{}, Log: slog.New(slog.DiscardHandler),
		Key:   certs.Store{Setting: "--tls-cert", File: cert, KeyFile: key, Password: password, PasswordFile: t.passwordFile},
		Trust: certs.Store{Setting: "--tls-ca", File: ca, Password: password, PasswordFile: t.passwordFile},
	})
	if err != nil {
		return nil, UsageError{Err: err}
	}
	config := source.ClientConfig()
	config.ServerName = t.serverName
	return config, nil
}

// ArkFlags are those of TLS, where everybody shows a certificate.
func (p *PEMFiles) ArkFlags(f *pflag.FlagSet) {
	f.StringVar(&p.Cert, "tls-cert", "", "PEM certificate file; enables mutual TLS and requires --tls-ca")
	f.StringVar(&p.Key, "tls-key", "", "PEM private key file (default: read from --tls-cert)")
	f.StringVar(&p.CA, "tls-ca", "", "CA file for verifying servers and clients")
}

// Ark's clients have variables of their own, because one shell may use both services.
const (
	arkCAVariable   = "GOPHERWOOD_ARK_TLS_CA"
	arkCertVariable = "GOPHERWOOD_ARK_TLS_CERT"
	arkKeyVariable  = "GOPHERWOOD_ARK_TLS_KEY"
)

// ApplyArkVariables fills in the files that flags have not named. A certificate and its key come from the same place.
func (p *PEMFiles) ApplyArkVariables() {
	if p.Cert == "" {
		p.Cert, p.Key = os.Getenv(arkCertVariable), cmp.Or(p.Key, os.Getenv(arkKeyVariable))
	}
	p.CA = cmp.Or(p.CA, os.Getenv(arkCAVariable))
}

// Check refuses an incomplete set of files.
func (p *PEMFiles) Check() error {
	if (p.Cert == "") != (p.CA == "") || p.Cert == "" && p.Key != "" {
		return Usagef("TLS needs both --tls-cert and --tls-ca")
	}
	return nil
}

// PEMFiles are flags for one kind of connection.
type PEMFiles struct{ Cert, Key, CA string }
