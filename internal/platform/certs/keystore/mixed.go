package keystore

import (
	"bytes"
	"crypto"
	"crypto/aes"
	"crypto/cipher"
	"crypto/pbkdf2"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"fmt"
	"hash"
	"slices"
)

// One PKCS #12 file may hold a server's own key and the certificates that it trusts. The library reads files of one kind
// only, and does not say which certificates of a mixed one are marked as trusted. The others, such as the chain of the
// server's own certificate, must not become authorities. So the marks are read here (RFC 7292, section 4):
//
//	PFX ▶ AuthenticatedSafe ▶ contents, encrypted or not ▶ bags ▶ a certificate, with attributes
//
// The library has checked the file and its password before.

var (
	oidData      = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 7, 1}
	oidEncrypted = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 7, 6}
	oidCertBag   = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 12, 10, 1, 3}
	oidPBES2     = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 5, 13}
	// oidTrusted is Java's attribute of a certificate that is trusted (trustedCertEntry).
	oidTrusted = asn1.ObjectIdentifier{2, 16, 840, 1, 113894, 746875, 1, 1}
)

// aesKeyBytes are AES's modes of CBC, by their identifiers.
var aesKeyBytes = map[string]int{"2.16.840.1.101.3.4.1.2": 16, "2.16.840.1.101.3.4.1.22": 24, "2.16.840.1.101.3.4.1.42": 32}

// prfs are the hashes of the HMACs, by their identifiers. The default is SHA-1.
var prfs = map[string]func() hash.Hash{
	"": sha1.New, "1.2.840.113549.2.7": sha1.New, "1.2.840.113549.2.9": sha256.New, "1.2.840.113549.2.11": sha512.New,
}

// maxIterations bounds what a file may ask for; Java and OpenSSL take 10,000 and 2,048.
const maxIterations = 10_000_000

type content struct {
	Type  asn1.ObjectIdentifier
	Value asn1.RawValue `asn1:"tag:0,explicit,optional"`
}

type bag struct {
	ID         asn1.ObjectIdentifier
	Value      asn1.RawValue `asn1:"tag:0,explicit"`
	Attributes []attribute   `asn1:"set,optional"`
}

type attribute struct {
	ID     asn1.ObjectIdentifier
	Values asn1.RawValue
}

var errOldCipher = errors.New("it also holds a private key, and uses a legacy encryption that hides the trusted " +
	"certificates; convert it with keytool -importkeystore from Java 17 or later")

// marked are the certificates of a PKCS #12 file that are marked as trusted.
func marked(store []byte, password string) (all []*x509.Certificate, err error) {
	var pfx struct {
		Version int
		Safe    content
		MAC     asn1.RawValue `asn1:"optional"`
	}
	var safe []byte
	var contents []content
	if err := unmarshal(store, &pfx); err != nil {
		return nil, err
	}
	if err := unmarshal(pfx.Safe.Value.Bytes, &safe); err != nil {
		return nil, err
	}
	if err := unmarshal(safe, &contents); err != nil {
		return nil, err
	}
	for _, c := range contents {
		plain, err := c.open(password)
		if err != nil {
			return nil, err
		}
		var bags []bag
		if err := unmarshal(plain, &bags); err != nil {
			return nil, err
		}
		for _, b := range bags {
			if !b.isTrusted() {
				continue
			}
			cert, err := b.certificate()
			if err != nil {
				return nil, err
			}
			all = append(all, cert)
		}
	}
	return all, nil
}

func unmarshal(b []byte, v any) error {
	rest, err := asn1.Unmarshal(b, v)
	if err == nil && len(rest) > 0 {
		err = errors.New("it has trailing data")
	}
	if err != nil {
		return fmt.Errorf("it is a corrupt PKCS #12 file: %w", err)
	}
	return nil
}

func (b *bag) isTrusted() bool {
	return b.ID.Equal(oidCertBag) && slices.ContainsFunc(b.Attributes, func(a attribute) bool { return a.ID.Equal(oidTrusted) })
}

func (b *bag) certificate() (*x509.Certificate, error) {
	var cert struct {
		Type asn1.ObjectIdentifier
		DER  []byte `asn1:"tag:0,explicit"`
	}
	if err := unmarshal(b.Value.Bytes, &cert); err != nil {
		return nil, err
	}
	return x509.ParseCertificate(cert.DER)
}

// open is the bags of a content.
func (c *content) open(password string) (bags []byte, err error) {
	if c.Type.Equal(oidData) {
		return bags, unmarshal(c.Value.Bytes, &bags)
	}
	var encrypted struct {
		Version int
		Info    struct {
			Type      asn1.ObjectIdentifier
			Algorithm pkix.AlgorithmIdentifier
			Bytes     []byte `asn1:"tag:0,optional"`
		}
	}
	if !c.Type.Equal(oidEncrypted) {
		return nil, errOldCipher
	}
	if err := unmarshal(c.Value.Bytes, &encrypted); err != nil {
		return nil, err
	}
	if !encrypted.Info.Algorithm.Algorithm.Equal(oidPBES2) {
		return nil, errOldCipher
	}
	return decrypt(encrypted.Info.Algorithm.Parameters.FullBytes, encrypted.Info.Bytes, password)
}

// decrypt undoes PBES2 (RFC 8018) with PBKDF2 and AES.
func decrypt(parameters, b []byte, password string) ([]byte, error) {
	var scheme struct{ Derive, Encrypt pkix.AlgorithmIdentifier }
	var derive struct {
		Salt       []byte
		Iterations int
		KeyBytes   int                      `asn1:"optional"`
		PRF        pkix.AlgorithmIdentifier `asn1:"optional"`
	}
	if err := unmarshal(parameters, &scheme); err != nil {
		return nil, err
	}
	if err := unmarshal(scheme.Derive.Parameters.FullBytes, &derive); err != nil {
		return nil, err
	}
	keyBytes, iv := aesKeyBytes[scheme.Encrypt.Algorithm.String()], scheme.Encrypt.Parameters.Bytes
	prf, known := prfs[derive.PRF.Algorithm.String()]
	if !known || keyBytes == 0 || len(iv) != aes.BlockSize || len(b) == 0 || len(b)%aes.BlockSize != 0 ||
		derive.Iterations < 1 || derive.Iterations > maxIterations {
		return nil, errOldCipher
	}
	key, err := pbkdf2.Key(prf, password, derive.Salt, derive.Iterations, keyBytes)
	if err != nil {
		return nil, err
	}
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	plain := make([]byte, len(b))
	cipher.NewCBCDecrypter(block, iv).CryptBlocks(plain, b)
	padding := int(plain[len(plain)-1])
	if padding < 1 || padding > aes.BlockSize {
		return nil, errors.New("its password is wrong, or it is corrupt")
	}
	return plain[:len(plain)-padding], nil
}

// ownChain puts the certificate of a key first, and behind it those that certify it. Others, which a mixed file has, are
// left out.
func ownChain(key crypto.PrivateKey, all []*x509.Certificate) []*x509.Certificate {
	signer, ok := key.(crypto.Signer)
	if !ok {
		return all
	}
	public, ok := signer.Public().(interface{ Equal(crypto.PublicKey) bool })
	i := slices.IndexFunc(all, func(c *x509.Certificate) bool { return ok && public.Equal(c.PublicKey) })
	if i < 0 {
		return all // which is told as a mistake
	}
	chain := []*x509.Certificate{all[i]}
	for last := all[i]; len(chain) <= len(all) && !bytes.Equal(last.RawIssuer, last.RawSubject); {
		i := slices.IndexFunc(all, func(c *x509.Certificate) bool {
			return bytes.Equal(c.RawSubject, last.RawIssuer) && last.CheckSignatureFrom(c) == nil
		})
		if i < 0 {
			break
		}
		last = all[i]
		chain = append(chain, last)
	}
	return chain
}
