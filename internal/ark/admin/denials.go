package admin

import (
	"context"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strconv"

	"gopherwood/ark"
	"gopherwood/internal/platform/certs"
)

// DenialChange modifies what ChangeDenial does.
type DenialChange struct{ Cancel, DryRun bool }

// ChangeDenial denies a certificate, or cancels its denial. which is a key, the ID of a client, or a PEM file.
func ChangeDenial(ctx context.Context, c *ark.Client, which string, o DenialChange) (ark.Denial, error) {
	d, err := findCertificate(ctx, c, which)
	if err != nil {
		return d, err
	}
	if !o.Cancel && o.DryRun {
		return d, c.Admin().CheckDenial(ctx, d)
	}
	if !o.Cancel {
		if err := c.Admin().Deny(ctx, d); err != nil {
			return d, err
		}
	}
	all, err := c.Admin().Denials(ctx)
	i := slices.IndexFunc(all, func(other ark.Denial) bool { return other.Key == d.Key })
	switch {
	case err != nil:
		return d, err
	case i < 0:
		return d, &ark.RefusedError{
			Reason: fmt.Sprintf("key %s is not denied: gopherwood ark deny lists those that are", d.Key),
		}
	case o.Cancel && !o.DryRun:
		return all[i], c.Admin().CancelDenial(ctx, d.Key)
	}
	return all[i], nil
}

func findCertificate(ctx context.Context, c *ark.Client, which string) (ark.Denial, error) {
	if certs.IsKeyID(which) {
		return ark.Denial{Key: which}, nil
	}
	id, err := strconv.ParseUint(which, 10, 64)
	if err != nil || id == 0 {
		return readCertificate(which)
	}
	s, err := c.Sessions().Get(ctx, id)
	if err == nil && s.Key == "" {
		err = fmt.Errorf("client %d has no certificate, or has connected before the upgrade: "+
			"name the certificate's file", id)
	}
	return ark.Denial{Key: s.Key, Name: s.Certificate}, err
}

func readCertificate(name string) (ark.Denial, error) {
	f, err := os.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		return ark.Denial{}, fmt.Errorf("%q is no file, client ID or key of 32 hexadecimal digits: "+
			"see gopherwood ark clients", name)
	} else if err != nil {
		return ark.Denial{}, err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, maxCertificateBytes))
	if err != nil {
		return ark.Denial{}, err
	}
	var found *x509.Certificate
	var authorities []*x509.Certificate
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if block.Type != "CERTIFICATE" {
			continue
		}
		cert, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return ark.Denial{}, fmt.Errorf("%q: %w", name, err)
		}
		switch {
		case cert.IsCA:
			authorities = append(authorities, cert)
		case found != nil && certs.KeyID(found) != certs.KeyID(cert):
			return ark.Denial{}, fmt.Errorf("%q has several certificates: deny each from a file of its own", name)
		case found == nil || cert.NotAfter.After(found.NotAfter):
			found = cert
		}
	}
	if found != nil {
		return ark.DenialOfChain(found, authorities...), nil
	}
	if len(authorities) > 0 {
		return ark.Denial{}, fmt.Errorf("%q is a CA: to withdraw that, remove it from the servers' --tls-ca", name)
	}
	return ark.Denial{}, fmt.Errorf("%q has no certificate in PEM format", name)
}
