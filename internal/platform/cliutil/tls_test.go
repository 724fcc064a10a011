package cliutil

import (
	"path/filepath"
	"strings"
	"testing"

	"software.sslmate.com/src/go-pkcs12"

	"gopherwood/internal/coord/cli/clitest"
	"gopherwood/internal/platform/certs/certtest"
)

// TestKeyStoreOfTheShell: the password of a key store comes from a file or from the environment.
func TestKeyStoreOfTheShell(t *testing.T) {
	dir, ca := clitest.TLSDir(t)
	leaf := ca.Issue(t, certtest.Leaf{Name: "bob"})
	store, err := pkcs12.Modern.Encode(leaf.Key, leaf.Cert, nil, "sesame")
	if err != nil {
		t.Fatal(err)
	}
	p12, password := certtest.Write(t, filepath.Join(dir, "x.p12"), store), certtest.Write(t, filepath.Join(dir, "password"), []byte("sesame\n"))
	wrong := ClientTLS{files: PEMFiles{Cert: p12}}
	if _, err := wrong.Config(); err == nil || !strings.Contains(err.Error(), "its password is wrong") {
		t.Errorf("without a password: %v", err)
	}
	by := ClientTLS{files: PEMFiles{Cert: p12}, passwordFile: password}
	if _, err := by.Config(); err != nil {
		t.Error(err)
	}
	for _, variable := range []string{tlsPasswordVariable, PasswordVariable} {
		t.Run(variable, func(t *testing.T) {
			t.Setenv(variable, "sesame")
			if _, err := wrong.Config(); err != nil {
				t.Error(err)
			}
		})
	}
}
