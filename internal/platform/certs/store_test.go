package certs

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"path/filepath"
	"strings"
	"testing"
	"time"

	javaks "github.com/pavlo-v-chernykh/keystore-go/v4"
	"github.com/youmark/pkcs8"
	"software.sslmate.com/src/go-pkcs12"

	"gopherwood/internal/platform/certs/certtest"
	"gopherwood/internal/platform/certs/keystore"
	"gopherwood/internal/platform/textfile/texttest"
)

const secret = "s3cret-of-the-test"

// jks writes a JKS key store.
func jks(t *testing.T, path string, p *certtest.Pair, ca *certtest.Authority) string {
	t.Helper()
	ks := javaks.New()
	chain := []javaks.Certificate{{Type: "X509", Content: ca.Cert.Raw}}
	var err error
	if p != nil {
		chain = append([]javaks.Certificate{{Type: "X509", Content: p.Cert.Raw}}, chain...)
		err = ks.SetPrivateKeyEntry("own", javaks.PrivateKeyEntry{CreationTime: time.Now(), PrivateKey: p.PKCS8(t), CertificateChain: chain}, []byte(secret))
	} else {
		err = ks.SetTrustedCertificateEntry("ca", javaks.TrustedCertificateEntry{CreationTime: time.Now(), Certificate: chain[0]})
	}
	if err != nil {
		t.Fatal(err)
	}
	var b bytes.Buffer
	if err := ks.Store(&b, []byte(secret)); err != nil {
		t.Fatal(err)
	}
	return certtest.Write(t, path, b.Bytes())
}

func TestStores(t *testing.T) {
	dir := t.TempDir()
	in := func(name string) string { return filepath.Join(dir, name) }
	ca := certtest.NewAuthority(t, "CA")
	own := ca.Issue(t, certtest.Leaf{Name: "own"})
	cert, key := own.Files(t, dir, "own")
	encrypted, err := pkcs8.MarshalPrivateKey(own.Key, []byte(secret), nil)
	if err != nil {
		t.Fatal(err)
	}
	block := pem.EncodeToMemory(&pem.Block{Type: "ENCRYPTED PRIVATE KEY", Bytes: encrypted})
	p12, err := pkcs12.Modern.Encode(own.Key, own.Cert, []*x509.Certificate{ca.Cert}, secret)
	if err != nil {
		t.Fatal(err)
	}
	p12Trust, err := pkcs12.Modern.EncodeTrustStore([]*x509.Certificate{ca.Cert}, secret)
	if err != nil {
		t.Fatal(err)
	}
	passwords := certtest.Write(t, in("password"), []byte(secret+"\n"))
	for _, s := range []Store{
		{File: cert, KeyFile: key},
		{File: own.File(t, dir, "both.pem"), Type: "PEM"},
		{File: cert, KeyFile: certtest.Write(t, in("encrypted.key"), block), Password: secret},
		{File: certtest.Write(t, in("own.p12"), p12), Password: secret},
		{File: in("own.p12"), PasswordFile: passwords, Password: "wins not"},
		{File: jks(t, in("own.jks"), own, ca), Password: secret, Type: "JKS"},
		{File: in("own.p12"), Password: secret, Type: "JKS"}, // as Java has it
	} {
		pair, err := s.pair(keystore.Reader{})
		if err != nil || !pair.Leaf.Equal(own.Cert) {
			t.Errorf("%s: %v", s.File, err)
		}
	}
	for _, s := range []Store{
		{File: ca.File(t, dir, "ca.crt")},
		{File: certtest.Write(t, in("trust.p12"), p12Trust), Password: secret},
		{File: jks(t, in("trust.jks"), nil, ca), Password: secret},
	} {
		if n, err := s.authorities(keystore.Reader{}); err != nil || len(n) != 1 {
			t.Errorf("%s: %d authorities, %v", s.File, len(n), err)
		}
	}
}

// TestMixedStore: a file of keytool's has a server's own key and the authority that it trusts. The chain of its own
// certificate alone makes nobody an authority.
func TestMixedStore(t *testing.T) {
	mixed := Store{File: "testdata/mixed.p12", Password: "sesame"}
	pair, err := mixed.pair(keystore.Reader{})
	if err != nil || Subject(pair.Leaf) != "CN=zoo1" || len(pair.Certificate) != 2 {
		t.Fatalf("%v, %d certificates, %v", pair.Leaf, len(pair.Certificate), err)
	}
	n, err := mixed.authorities(keystore.Reader{})
	if err != nil || len(n) != 1 {
		t.Fatalf("%d authorities, %v", len(n), err)
	}
	if _, err := pair.Leaf.Verify(x509.VerifyOptions{Roots: poolOf(n), CurrentTime: pair.Leaf.NotBefore}); err != nil {
		t.Error(err)
	}
	ca := certtest.NewAuthority(t, "CA")
	own := ca.Issue(t, certtest.Leaf{Name: "own"})
	chain, err := pkcs12.Modern.Encode(own.Key, own.Cert, []*x509.Certificate{ca.Cert}, secret)
	if err != nil {
		t.Fatal(err)
	}
	for _, tc := range []struct {
		s    Store
		want string
	}{
		{Store{File: "testdata/mixed.p12", Password: "mistaken"}, "its password is wrong"},
		{Store{File: "testdata/mixed-old.p12", Password: "sesame"}, "convert it with keytool -importkeystore"},
		{Store{File: certtest.Write(t, filepath.Join(t.TempDir(), "chain.p12"), chain), Password: secret}, "it holds no trusted certificate"},
	} {
		if _, err := tc.s.authorities(keystore.Reader{}); err == nil || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%s: %v, want %s", tc.s.File, err, tc.want)
		}
	}
}

// TestPEMAsPeopleSaveIt reads a chain, its key and their password out of files as editors leave them.
func TestPEMAsPeopleSaveIt(t *testing.T) {
	ca := certtest.NewAuthority(t, "CA")
	own := ca.Issue(t, certtest.Leaf{Name: "own"})
	encrypted, err := pkcs8.MarshalPrivateKey(own.Key, []byte(secret), nil)
	if err != nil {
		t.Fatal(err)
	}
	text := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: own.Cert.Raw})) +
		string(pem.EncodeToMemory(&pem.Block{Type: "ENCRYPTED PRIVATE KEY", Bytes: encrypted}))
	forms, passwords := texttest.Saved(text), texttest.Saved(secret+"\n")
	forms["copied out of YAML"] = "    " + strings.ReplaceAll(text, "\n", " \n    ")
	passwords["copied out of YAML"] = secret
	for name, saved := range forms {
		dir := t.TempDir()
		s := Store{File: certtest.Write(t, filepath.Join(dir, "own.pem"), []byte(saved)), PasswordFile: certtest.Write(t, filepath.Join(dir, "password"), []byte(passwords[name]))}
		if pair, err := s.pair(keystore.Reader{}); err != nil || !pair.Leaf.Equal(own.Cert) {
			t.Errorf("%s: the pair: %v", name, err)
		}
		if n, err := s.authorities(keystore.Reader{}); err != nil || len(n) != 1 {
			t.Errorf("%s: %d authorities, %v", name, len(n), err)
		}
	}
}

func TestStoresThatCannotBeRead(t *testing.T) {
	dir := t.TempDir()
	in := func(name string) string { return filepath.Join(dir, name) }
	ca := certtest.NewAuthority(t, "CA")
	own, other := ca.Issue(t, certtest.Leaf{Name: "own"}), ca.Issue(t, certtest.Leaf{Name: "other"})
	cert, _ := own.Files(t, dir, "own")
	_, otherKey := other.Files(t, dir, "other")
	p12, err := pkcs12.Modern.Encode(own.Key, own.Cert, nil, secret)
	if err != nil {
		t.Fatal(err)
	}
	certtest.Write(t, in("own.p12"), p12)
	certtest.Write(t, in("encrypted.key"), []byte("-----BEGIN ENCRYPTED PRIVATE KEY-----\nMAA=\n-----END ENCRYPTED PRIVATE KEY-----\n"))
	jks(t, in("own.jks"), own, ca)
	jks(t, in("trust.jks"), nil, ca)
	for _, c := range []struct {
		s    Store
		want string
	}{
		{Store{File: in("missing")}, "the file cannot be read (no such file or directory); correct the path or its permissions"},
		{Store{File: certtest.Write(t, in("garbage"), []byte("garbage"))}, "it holds no certificate in PEM"},
		{Store{File: cert}, "holds no private key in PEM"},
		{Store{File: cert, KeyFile: otherKey}, "its private key does not match its first certificate, CN=own"},
		{Store{File: in("own.p12"), Password: "mistaken"}, "its password is wrong"},
		{Store{File: in("own.jks"), Password: "mistaken"}, "its password is wrong"},
		{Store{File: in("trust.jks"), Password: secret}, "it holds no private key"},
		{Store{File: in("own.p12"), PasswordFile: in("nowhere")}, "its password file cannot be read"},
		{Store{File: certtest.Write(t, in("jceks"), append([]byte{0xce, 0xce, 0xce, 0xce}, 0))}, "JCEKS"},
		{Store{File: certtest.Write(t, in("cut.p12"), p12[:len(p12)/2]), Password: secret}, "pkcs12"},
		{Store{File: certtest.Write(t, in("huge"), make([]byte, maxFileBytes+1))}, "more than"},
	} {
		c.s.Setting = "ssl.keyStore.location"
		_, err := c.s.pair(keystore.Reader{})
		if err == nil || !strings.Contains(err.Error(), c.want) || !strings.Contains(err.Error(), c.s.Setting) {
			t.Errorf("%s: %v, want %q", c.s.File, err, c.want)
		}
		if err != nil && (strings.Contains(err.Error(), secret) || strings.Contains(err.Error(), "mistaken")) {
			t.Errorf("%s: the password is in the error: %v", c.s.File, err)
		}
	}
	for _, s := range []Store{
		{File: in("own.p12"), Password: secret},
		{File: in("own.jks"), Password: secret},
		{File: cert, KeyFile: in("encrypted.key"), Password: secret},
	} {
		if _, err := s.pair(onlyPEM{}); !errors.Is(err, errOnlyPEM) {
			t.Errorf("%s without a KeyStores: %v", s.File, err)
		}
	}
	if _, err := (&Store{File: in("trust.jks"), Password: secret}).authorities(onlyPEM{}); !errors.Is(err, errOnlyPEM) {
		t.Errorf("authorities without a KeyStores: %v", err)
	}
	empty := Store{Setting: "ssl.trustStore.location", File: in("garbage")}
	if _, err := empty.authorities(keystore.Reader{}); err == nil || !strings.Contains(err.Error(), "it holds no trusted certificate") {
		t.Errorf("no authority: %v", err)
	}
}

// FuzzStore: whatever is in a file, it gives a pair, authorities or an error.
func FuzzStore(f *testing.F) {
	f.Add([]byte("-----BEGIN CERTIFICATE-----\nMAA=\n-----END CERTIFICATE-----\n"))
	f.Add([]byte{0xfe, 0xed, 0xfe, 0xed, 0, 0, 0, 2, 0, 0, 0, 1, 0, 0, 0, 1})
	f.Add([]byte{0x30, 0x80, 0x02, 0x01, 0x03, 0x30})
	f.Fuzz(func(t *testing.T, b []byte) {
		s := Store{Setting: "x", File: filepath.Join(t.TempDir(), "f"), Password: secret}
		certtest.Write(t, s.File, b)
		if pair, err := s.pair(keystore.Reader{}); err == nil && pair.Leaf == nil {
			t.Error("a pair without a certificate")
		}
		if n, err := s.authorities(keystore.Reader{}); err == nil && len(n) == 0 {
			t.Error("no authorities and no error")
		}
	})
}
