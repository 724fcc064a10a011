package cliutil

import (
	"cmp"
	"os"

	"github.com/spf13/pflag"
)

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
