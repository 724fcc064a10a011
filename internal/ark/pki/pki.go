// Package pki makes the certificate authority of an Ark cluster, and certificates with roles, in a directory.
package pki

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"gopherwood/internal/ark/common/wire"
)

// The files of the authority. Only the first is needed to run a cluster.
const (
	CAFile    = "ca.pem"
	CAKeyFile = "ca-key.pem"
)

const (
	caYears   = 20
	leafYears = 5
	backdate  = 24 * time.Hour // for hosts whose clock is behind
)

var validName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._@-]{0,252}$`)

// Subject is who gets a certificate.
type Subject struct {
	Name string // of a server: its host name, which may begin with "*.", or its address
	Role wire.Role
}

// Check returns an error for a name that can't be in a certificate or a file's name.
func (s Subject) Check() error {
	isHosts := net.ParseIP(s.Name) != nil || validName.MatchString(strings.TrimPrefix(s.Name, "*."))
	if !validName.MatchString(s.Name) && (s.Role != wire.RoleServer || !isHosts) {
		return fmt.Errorf("%q is not a valid name: use letters, digits and . _ @ -, and no port", s.Name)
	}
	return nil
}

func (s Subject) fileName() string {
	if s.Name == s.Role.String() && s.Role != wire.RoleServer {
		return s.Name + ".pem"
	}
	return s.Role.String() + "-" + strings.Replace(s.Name, "*", "_wildcard", 1) + ".pem"
}

// File describes a file of the directory.
type File struct {
	Path    string    `json:"path"`
	Role    string    `json:"role"` // "ca" for the authority
	Expires time.Time `json:"expires"`
	Created bool      `json:"created"` // otherwise it was there, and is unchanged
}

// Ensure makes the authority and the certificates that a directory lacks. Each certificate shares a file with its private key.
func Ensure(dir string, subjects []Subject) ([]File, error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	ca, first, err := ensureAuthority(dir)
	if err != nil {
		return nil, err
	}
	all := []File{first}
	for _, s := range subjects {
		f, err := ensureLeaf(filepath.Join(dir, s.fileName()), s, &ca)
		if err != nil {
			return all, err
		}
		all = append(all, f)
	}
	return all, nil
}

// HasAuthority reports whether a directory has a CA.
func HasAuthority(dir string) bool { return exists(filepath.Join(dir, CAFile)) }

func exists(path string) bool {
	_, err := os.Lstat(path)
	return !errors.Is(err, fs.ErrNotExist)
}

func ensureAuthority(dir string) (ca tls.Certificate, f File, err error) {
	f = File{Path: filepath.Join(dir, CAFile), Role: "ca", Created: !HasAuthority(dir)}
	keyPath := filepath.Join(dir, CAKeyFile)
	if f.Created {
		template := &x509.Certificate{
			Subject: pkix.Name{CommonName: "Ark CA " + rand.Text()[:8]}, NotAfter: time.Now().AddDate(caYears, 0, 0),
			IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
		}
		cert, key, err := issue(template, nil)
		if err == nil {
			err = create(keyPath, key, 0o600)
		}
		if err == nil {
			err = create(f.Path, cert, 0o644)
		}
		if err != nil {
			return ca, f, err
		}
	}
	if ca, err = tls.LoadX509KeyPair(f.Path, keyPath); err != nil {
		return ca, f, fmt.Errorf("the CA in %s can't sign certificates (%v): put its private key there as %s", dir, err, CAKeyFile)
	}
	f.Expires = ca.Leaf.NotAfter
	return ca, f, nil
}

func ensureLeaf(path string, s Subject, ca *tls.Certificate) (File, error) {
	f := File{Path: path, Role: s.Role.String(), Created: !exists(path)}
	if f.Created {
		cert, key, err := issue(templateOf(s), ca)
		if err == nil {
			err = create(path, slices.Concat(cert, key), 0o600)
		}
		if err != nil {
			return f, err
		}
	}
	pair, err := tls.LoadX509KeyPair(path, path)
	if err == nil {
		f.Expires, err = pair.Leaf.NotAfter, pair.Leaf.CheckSignatureFrom(ca.Leaf)
	}
	if err != nil {
		return f, fmt.Errorf("%s is not a certificate of this CA (%v): remove it, and run the command again", path, err)
	}
	return f, nil
}

// templateOf lets only a server accept connections. It is also valid for loopback, over which it is administered.
func templateOf(s Subject) *x509.Certificate {
	t := &x509.Certificate{
		Subject:  pkix.Name{CommonName: s.Name, OrganizationalUnit: []string{wire.RolePrefix + s.Role.String()}},
		NotAfter: time.Now().AddDate(leafYears, 0, 0), KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	}
	if s.Role != wire.RoleServer {
		return t
	}
	t.ExtKeyUsage = append(t.ExtKeyUsage, x509.ExtKeyUsageServerAuth)
	for _, host := range slices.Compact(slices.Sorted(slices.Values([]string{s.Name, "localhost", "127.0.0.1", "::1"}))) {
		if ip := net.ParseIP(host); ip != nil {
			t.IPAddresses = append(t.IPAddresses, ip)
		} else {
			t.DNSNames = append(t.DNSNames, host)
		}
	}
	return t
}

// issue returns a certificate and its new key in PEM. Without a CA it is self-signed.
func issue(template *x509.Certificate, ca *tls.Certificate) (cert, key []byte, err error) {
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	if template.NotBefore = time.Now().Add(-backdate); ca == nil {
		ca = &tls.Certificate{Leaf: template, PrivateKey: private}
	}
	if cert, err = x509.CreateCertificate(rand.Reader, template, ca.Leaf, private.Public(), ca.PrivateKey); err != nil {
		return nil, nil, err
	}
	key, err = x509.MarshalPKCS8PrivateKey(private)
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}), err
}

// create writes a new file durably, or leaves none.
func create(path string, data []byte, mode fs.FileMode) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return errors.Join(err, os.Remove(path))
	}
	return nil
}
