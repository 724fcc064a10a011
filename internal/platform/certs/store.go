package certs

import (
	"bytes"
	"cmp"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"gopherwood/internal/platform/lists"
	"gopherwood/internal/platform/textfile"
)

// KeyStores reads what is not plain PEM. Package keystore has one; a program without it doesn't link the libraries for
// that.
type KeyStores interface {
	// Pair is the first private key of a PKCS #12 or JKS key store, and its certificates, of which the first is the
	// key's own.
	Pair(store []byte, password string) ([]*x509.Certificate, crypto.PrivateKey, error)
	// Authorities are the trusted certificates of such a key store.
	Authorities(store []byte, password string) ([]*x509.Certificate, error)
	// Key is a private key that is encrypted as PKCS #8 has it.
	Key(encrypted []byte, password string) (crypto.PrivateKey, error)
}

// onlyPEM is the KeyStores of who has none.
type onlyPEM struct{}

var errOnlyPEM = errors.New("it is not plain PEM, and no other format is supported here; convert it with openssl pkcs12 -nodes or openssl pkcs8")

func (onlyPEM) Pair([]byte, string) ([]*x509.Certificate, crypto.PrivateKey, error) {
	return nil, nil, errOnlyPEM
}
func (onlyPEM) Authorities([]byte, string) ([]*x509.Certificate, error) { return nil, errOnlyPEM }
func (onlyPEM) Key([]byte, string) (crypto.PrivateKey, error)           { return nil, errOnlyPEM }

// Store is a file of certificates, with their private key or without.
type Store struct {
	// Setting is what the file is called where it was set ("ssl.keyStore.location", "--tls-cert"), for errors.
	Setting string
	// File is PEM, or what Options.KeyStores reads. "" is no store.
	File string
	// KeyFile is a PEM file with the private key, if File does not hold it.
	KeyFile string
	// Type is what the file was said to be; see CheckType.
	Type string
	// Password opens the file, or the private key in it. PasswordFile is a file that holds it, and wins.
	Password, PasswordFile string
}

// given says whether there is a store.
func (s *Store) given() bool { return s.File != "" }

// files are those that a change of which changes the store.
func (s *Store) files() []string {
	return slices.DeleteFunc([]string{s.File, s.KeyFile, s.PasswordFile}, func(f string) bool { return f == "" })
}

// fail makes an error of a store one sentence.
func (s *Store) fail(file string, format string, args ...any) error {
	return fmt.Errorf("%s=%s: %w", s.Setting, file, fmt.Errorf(format, args...))
}

// CheckType says what is wrong with a store's type as zoo.cfg gives it; "" if nothing is. What the file holds decides
// in the end, as Java's own key stores do it (keystore.type.compat).
func CheckType(t string) (bad string) {
	switch strings.ToUpper(t) {
	case "", "PEM", "PKCS12", "JKS":
		return ""
	case "BCFKS":
		return "is an unsupported BouncyCastle format; convert the store with keytool -importkeystore -deststoretype PKCS12 and use PKCS12"
	}
	return "is not a key store type; use PEM, PKCS12 or JKS"
}

// password is the one that was given, or the one in the file.
func (s *Store) password() (string, error) {
	if s.PasswordFile == "" {
		return s.Password, nil
	}
	text, err := textfile.Read(s.PasswordFile, maxPasswordBytes)
	if err == nil {
		err = textfile.Check(text)
	}
	if err != nil {
		return "", s.fail(s.PasswordFile, "its password file cannot be read (%w)", err)
	}
	return strings.TrimRight(text, "\n"), nil
}

var (
	jksMagic   = []byte{0xfe, 0xed, 0xfe, 0xed}
	jceksMagic = []byte{0xce, 0xce, 0xce, 0xce}
)

// content reads the file and its password.
func (s *Store) content() (b []byte, password string, err error) {
	if password, err = s.password(); err != nil {
		return nil, "", err
	}
	if b, err = textfile.ReadBytes(s.File, maxFileBytes); err != nil {
		return nil, "", s.fail(s.File, "the file cannot be read (%w); correct the path or its permissions", err)
	}
	if bytes.HasPrefix(b, jceksMagic) {
		return nil, "", s.fail(s.File, "it is a JCEKS key store, which is not supported; convert it with keytool -importkeystore -deststoretype PKCS12")
	}
	return b, password, nil
}

// pair reads a certificate chain and its private key.
func (s *Store) pair(others KeyStores) (none tls.Certificate, err error) {
	b, password, err := s.content()
	if err != nil {
		return none, err
	}
	var chain []*x509.Certificate
	var key crypto.PrivateKey
	if isKeyStore(b) {
		chain, key, err = others.Pair(b, password)
	} else {
		chain, key, err = s.pemPair(b, password, others)
	}
	if err != nil {
		return none, s.fail(s.File, "%w", err)
	}
	cert := tls.Certificate{PrivateKey: key, Leaf: chain[0]}
	cert.Certificate = lists.Map(chain, func(c *x509.Certificate) []byte { return c.Raw })
	own, ok := key.(crypto.Signer)
	if !ok {
		return none, s.fail(s.File, "its private key cannot sign")
	}
	public, ok := own.Public().(interface{ Equal(crypto.PublicKey) bool })
	if !ok || !public.Equal(chain[0].PublicKey) {
		return none, s.fail(s.File, "its private key does not match its first certificate, %s; use a matching pair", Subject(chain[0]))
	}
	return cert, nil
}

// authorities reads trusted certificates.
func (s *Store) authorities(others KeyStores) ([]*x509.Certificate, error) {
	b, password, err := s.content()
	if err != nil {
		return nil, err
	}
	var all []*x509.Certificate
	if isKeyStore(b) {
		all, err = others.Authorities(b, password)
	} else {
		all, _, err = pemBlocks(b)
	}
	switch {
	case err != nil:
		return nil, s.fail(s.File, "%w", err)
	case len(all) == 0:
		return nil, s.fail(s.File, "it holds no trusted certificate; add the CA certificate with keytool -importcert, or provide it as PEM")
	}
	return all, nil
}

// indentation is what PEM that was copied out of YAML has in front of its lines.
var indentation = regexp.MustCompile(`(?m)^[ \t]+`)

// isKeyStore says whether the bytes are a JKS key store, or a binary ASN.1 sequence, as PKCS #12 is.
func isKeyStore(b []byte) bool {
	return bytes.HasPrefix(b, jksMagic) || len(b) > 1 && b[0] == 0x30 && (b[1] >= 0x80 || int(b[1])+2 == len(b))
}

// pemPair is the chain and the key of one PEM file, or of two.
func (s *Store) pemPair(b []byte, password string, others KeyStores) (chain []*x509.Certificate, key crypto.PrivateKey, err error) {
	chain, keys, err := pemBlocks(b)
	if err != nil {
		return nil, nil, err
	}
	if s.KeyFile != "" {
		kb, err := textfile.ReadBytes(s.KeyFile, maxFileBytes)
		if err != nil {
			return nil, nil, fmt.Errorf("the private key in %s cannot be read (%w)", s.KeyFile, err)
		}
		if _, keys, err = pemBlocks(kb); err != nil {
			return nil, nil, fmt.Errorf("%s: %w", s.KeyFile, err)
		}
	}
	where := cmp.Or(s.KeyFile, s.File)
	switch {
	case len(chain) == 0:
		return nil, nil, errors.New("it holds no certificate in PEM (-----BEGIN CERTIFICATE-----), and is not a PKCS #12 or JKS key store either")
	case len(keys) == 0:
		return nil, nil, fmt.Errorf("%s holds no private key in PEM (-----BEGIN PRIVATE KEY-----)", where)
	}
	key, err = parseKey(keys[0], password, others)
	if err != nil {
		return nil, nil, fmt.Errorf("the private key in %s: %w", where, err)
	}
	return chain, key, nil
}

// pemBlocks are the certificates and the keys of a PEM file. Other blocks and text are passed over.
func pemBlocks(b []byte) (certs []*x509.Certificate, keys []*pem.Block, err error) {
	text, notText := textfile.Clean(b)
	if notText == nil {
		b = []byte(indentation.ReplaceAllString(text, ""))
	}
	for block, rest := pem.Decode(b); block != nil; block, rest = pem.Decode(rest) {
		switch {
		case block.Type == "CERTIFICATE" || block.Type == "X509 CERTIFICATE" || block.Type == "TRUSTED CERTIFICATE":
			c, err := x509.ParseCertificate(block.Bytes)
			if err != nil {
				return nil, nil, fmt.Errorf("certificate %d: %w", len(certs)+1, err)
			}
			certs = append(certs, c)
		case strings.HasSuffix(block.Type, "PRIVATE KEY"):
			keys = append(keys, block)
		}
	}
	if notText != nil && len(certs)+len(keys) == 0 {
		return nil, nil, fmt.Errorf("it holds nothing in PEM: %w", notText)
	}
	return certs, keys, nil
}

func parseKey(block *pem.Block, password string, others KeyStores) (crypto.PrivateKey, error) {
	switch {
	case block.Type == "ENCRYPTED PRIVATE KEY":
		if password == "" {
			return nil, errors.New("it is encrypted, and no password is configured")
		}
		return others.Key(block.Bytes, password)
	case block.Headers["DEK-Info"] != "":
		return nil, errors.New("it is encrypted in a way that is not supported; convert it with openssl pkcs8 -topk8")
	}
	if key, err := x509.ParsePKCS8PrivateKey(block.Bytes); err == nil {
		return key, nil
	}
	if key, err := x509.ParseECPrivateKey(block.Bytes); err == nil {
		return key, nil
	}
	key, err := x509.ParsePKCS1PrivateKey(block.Bytes)
	if err != nil {
		return nil, errors.New("it is neither PKCS #8 nor PKCS #1 nor SEC 1; convert it with openssl pkcs8 -topk8")
	}
	return key, nil
}
