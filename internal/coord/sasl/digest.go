package sasl

import (
	"crypto/md5"
	"crypto/rand"
	"crypto/subtle"
	"encoding/hex"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
)

// What ZooKeeper's servers and clients agree on without saying so (SecurityUtils.createSaslServer).
const (
	digestService = "zookeeper"
	digestHost    = "zk-sasl-md5"

	// DigestRealm is the realm of DIGEST-MD5's users: the server's name in SASL, as in ZooKeeper. It is part of every verifier.
	DigestRealm = digestHost

	// the same among its servers (QuorumAuth)
	quorumService = "zookeeper-quorum"
	quorumHost    = "zk-quorum-sasl-md5"
)

const nameDigest = "DIGEST-MD5"

// Digest is the mechanism DIGEST-MD5 for users, without a security layer: qop is auth.
func Digest(users *Users) Mechanism { return digestMechanism{users, digestService} }

// QuorumDigest is the mechanism by which ZooKeeper's servers let each other in. l is a module of the section QuorumServer.
func QuorumDigest(l *Login) (Mechanism, error) {
	users := NewUsers()
	users.realm = quorumHost
	return digestMechanism{users, quorumService}, l.AddTo(users)
}

type digestMechanism struct {
	users   *Users
	service string
}

func (digestMechanism) Name() string             { return nameDigest }
func (digestMechanism) Starts(token []byte) bool { return len(token) == 0 }
func (m digestMechanism) Start() Dialogue        { return &digestServer{digestMechanism: m} }

// digestServer is a Dialogue: a challenge, then the client's response.
type digestServer struct {
	digestMechanism
	nonce string // "" before the challenge
	login
}

var (
	errMalformed = errors.New("a malformed token")
	errNonce     = errors.New("the response does not match the challenge")
	errQOP       = errors.New("the client requires a security layer, which this server does not offer")
	errURI       = errors.New("the digest-uri is not ZooKeeper's")
)

// Step implements Dialogue.
func (d *digestServer) Step(token []byte) (answer []byte, user string, err error) {
	if d.nonce == "" {
		d.nonce = rand.Text()
		return fmt.Appendf(nil, `realm="%s",nonce="%s",charset=utf-8,algorithm=md5-sess`, d.users.realm, d.nonce), "", nil
	}
	r, err := parseDigestResponse(token)
	if err != nil {
		return nil, "", err
	}
	switch {
	case r.nonce != d.nonce || r.nc != "00000001":
		return nil, "", errNonce
	case r.qop != "auth":
		return nil, "", errQOP
	case !strings.EqualFold(r.uri, d.service+"/"+d.users.realm):
		return nil, "", errURI
	}
	all, known := d.users.digest(r.user)
	for _, ha1 := range all {
		want := r.proof(ha1, "AUTHENTICATE")
		if subtle.ConstantTimeCompare([]byte(want), []byte(r.response)) == 1 && known && r.realm == d.users.realm {
			d.used = Password{r.user, string(ha1[:])}
			return []byte("rspauth=" + r.proof(ha1, "")), r.user, nil
		}
	}
	return nil, "", ErrRefused
}

// digestResponse is what a client answers to a challenge.
type digestResponse struct {
	user, realm, nonce, cnonce, nc, qop, uri, authzid, response string
}

// proof is the value of response, or with no method that of rspauth (RFC 2831, section 2.1.2.1).
func (r *digestResponse) proof(ha1 [md5.Size]byte, method string) string {
	a1 := string(ha1[:]) + ":" + r.nonce + ":" + r.cnonce
	if r.authzid != "" {
		a1 += ":" + r.authzid
	}
	return hexMD5(hexMD5(a1) + ":" + r.nonce + ":" + r.nc + ":" + r.cnonce + ":" + r.qop + ":" + hexMD5(method+":"+r.uri))
}

func hexMD5(s string) string {
	sum := md5.Sum([]byte(s))
	return hex.EncodeToString(sum[:])
}

// digestHA1 is the verifier of a user: MD5 of user:realm:password, each as ISO 8859-1 if it can be, else as UTF-8.
func digestHA1(user, realm, password string) [md5.Size]byte {
	return md5.Sum([]byte(narrow(user) + ":" + narrow(realm) + ":" + narrow(password)))
}

// narrow turns UTF-8 into ISO 8859-1 if all of it has a place there.
func narrow(s string) string {
	if narrowed, err := charmap.ISO8859_1.NewEncoder().String(s); err == nil {
		return narrowed
	}
	return s
}

func parseDigestResponse(token []byte) (*digestResponse, error) {
	f, err := parseFields(token)
	if err != nil {
		return nil, err
	}
	r := &digestResponse{user: f["username"], realm: f["realm"], nonce: f["nonce"], cnonce: f["cnonce"], nc: f["nc"], qop: "auth",
		uri: f["digest-uri"], authzid: f["authzid"], response: f["response"]}
	if qop, ok := f["qop"]; ok {
		r.qop = qop
	}
	switch charset, ok := f["charset"]; {
	case !ok:
		r.user, _ = charmap.ISO8859_1.NewDecoder().String(r.user) // every byte is a character
	case charset != "utf-8":
		return nil, errMalformed
	}
	if r.user == "" || len(r.user) > maxNameBytes || !utf8.ValidString(r.user) || r.cnonce == "" || len(r.response) != 2*md5.Size {
		return nil, errMalformed
	}
	return r, nil
}

// parseFields reads name=value and name="quoted value", separated by commas. A name that is there twice is an error, but for a challenge's realm,
// of which the first counts.
func parseFields(token []byte) (map[string]string, error) {
	if len(token) > maxDigestBytes {
		return nil, errMalformed
	}
	s := string(token)
	fields := make(map[string]string)
	for {
		s = strings.TrimLeft(s, " \t\r\n,")
		if s == "" {
			return fields, nil
		}
		match := digestField.FindStringSubmatch(s)
		if match == nil || len(fields) == maxDigestFields {
			return nil, errMalformed
		}
		name := strings.ToLower(match[1])
		if _, twice := fields[name]; !twice {
			fields[name] = quotedPair.ReplaceAllString(match[2], "$1") + match[3]
		} else if name != "realm" {
			return nil, errMalformed
		}
		s = s[len(match[0]):]
	}
}

var (
	// digestField matches a name, a quoted string or a token, and the comma behind it.
	digestField = regexp.MustCompile(`(?s)^([^=,"\s]+)\s*=\s*(?:"((?:\\.|[^"\\])*)"|([^,"\s]+))\s*(?:,|$)`)
	quotedPair  = regexp.MustCompile(`(?s)\\(.)`)
)

// quote is a quoted string (RFC 2831, section 7.1).
func quote(s string) string {
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(s) + `"`
}
