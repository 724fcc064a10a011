// Package keystore reads key material as the users of ZooKeeper have it, besides plain PEM: key stores of PKCS #12 and
// Java's JKS, and encrypted private keys. It is apart from package certs, which takes a Reader, so that a program that
// needs none of it doesn't link it.
package keystore

import (
	"bytes"
	"crypto"
	"crypto/x509"
	"errors"
	"fmt"
	"strings"

	jks "github.com/pavlo-v-chernykh/keystore-go/v4"
	"github.com/youmark/pkcs8"
	"software.sslmate.com/src/go-pkcs12"
)

// Reader reads them. What a store holds decides whether it is PKCS #12 or JKS.
type Reader struct{}

// magic begins a JKS key store.
var magic = []byte{0xfe, 0xed, 0xfe, 0xed}

// Pair is the first private key of a key store, and its certificates, of which the first is the key's own.
func (Reader) Pair(store []byte, password string) ([]*x509.Certificate, crypto.PrivateKey, error) {
	if bytes.HasPrefix(store, magic) {
		chain, key, err := jksPair(store, password)
		return chain, key, explain(err)
	}
	key, leaf, rest, err := pkcs12.DecodeChain(store, password)
	if err != nil {
		return nil, nil, explain(err)
	}
	return ownChain(key, append([]*x509.Certificate{leaf}, rest...)), key, nil
}

// Authorities are the trusted certificates of a key store.
func (Reader) Authorities(store []byte, password string) ([]*x509.Certificate, error) {
	if bytes.HasPrefix(store, magic) {
		all, err := jksAuthorities(store, password)
		return all, explain(err)
	}
	all, err := pkcs12.DecodeTrustStore(store, password)
	if err != nil && !errors.Is(err, pkcs12.ErrIncorrectPassword) {
		if _, _, _, mixed := pkcs12.DecodeChain(store, password); mixed == nil {
			all, err = marked(store, password)
		}
	}
	return all, explain(err)
}

// Key is a private key that is encrypted as PKCS #8 has it.
func (Reader) Key(encrypted []byte, password string) (crypto.PrivateKey, error) {
	key, err := pkcs8.ParsePKCS8PrivateKey(encrypted, []byte(password))
	return key, explain(err)
}

// explain puts a library's error into words.
func explain(err error) error {
	if err != nil && (errors.Is(err, pkcs12.ErrIncorrectPassword) || strings.Contains(err.Error(), "got invalid digest") || strings.Contains(err.Error(), "incorrect password")) {
		return errors.New("its password is wrong; correct the password setting or the password file")
	}
	return err
}

func load(b []byte, password string) (*jks.KeyStore, error) {
	ks := jks.New(jks.WithOrderedAliases())
	if err := ks.Load(bytes.NewReader(b), []byte(password)); err != nil {
		return nil, fmt.Errorf("it is a corrupt JKS key store, or %w", err)
	}
	return &ks, nil
}

// jksPair is the first private key of a JKS key store. The key has the store's password, as ZooKeeper wants it.
func jksPair(b []byte, password string) (chain []*x509.Certificate, key crypto.PrivateKey, err error) {
	ks, err := load(b, password)
	if err != nil {
		return nil, nil, err
	}
	for _, alias := range ks.Aliases() {
		if !ks.IsPrivateKeyEntry(alias) {
			continue
		}
		e, err := ks.GetPrivateKeyEntry(alias, []byte(password))
		if err != nil {
			return nil, nil, fmt.Errorf("the key %s: %w; a key must have the same password as its store", alias, err)
		}
		if key, err = x509.ParsePKCS8PrivateKey(e.PrivateKey); err != nil {
			return nil, nil, fmt.Errorf("the key %s: %w", alias, err)
		}
		for _, c := range e.CertificateChain {
			parsed, err := x509.ParseCertificate(c.Content)
			if err != nil {
				return nil, nil, fmt.Errorf("the certificate of %s: %w", alias, err)
			}
			chain = append(chain, parsed)
		}
		if len(chain) == 0 {
			return nil, nil, fmt.Errorf("the key %s has no certificate", alias)
		}
		return chain, key, nil
	}
	return nil, nil, errors.New("it holds no private key")
}

func jksAuthorities(b []byte, password string) (all []*x509.Certificate, err error) {
	ks, err := load(b, password)
	if err != nil {
		return nil, err
	}
	for _, alias := range ks.Aliases() {
		if !ks.IsTrustedCertificateEntry(alias) {
			continue
		}
		e, err := ks.GetTrustedCertificateEntry(alias)
		if err != nil {
			return nil, fmt.Errorf("the certificate %s: %w", alias, err)
		}
		c, err := x509.ParseCertificate(e.Certificate.Content)
		if err != nil {
			return nil, fmt.Errorf("the certificate %s: %w", alias, err)
		}
		all = append(all, c)
	}
	return all, nil
}
