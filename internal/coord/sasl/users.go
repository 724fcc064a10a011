package sasl

import (
	"crypto/hmac"
	"crypto/md5"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/xdg-go/scram"

	"gopherwood/internal/platform/textfile"
)

// Users are who may log in by DIGEST-MD5 and SCRAM-SHA-256. It is filled before it is used, and immutable from then on. Passwords are turned into
// verifiers at once.
type Users struct {
	realm  string // of DIGEST-MD5; constant
	byName map[string]*user
	secret [sha256.Size]byte // makes the verifiers of users that do not exist

	randomSalts bool // some verifier has one, so those must look random too
}

// user has the verifiers of up to maxPasswords passwords for each mechanism, the oldest first.
type user struct {
	digest [][md5.Size]byte
	scram  []scram.StoredCredentials
}

// add appends a verifier to a list, unless that has it.
func add[T any](list *[]T, verifier T, name string) error {
	*list = append(slices.DeleteFunc(*list, func(v T) bool { return reflect.DeepEqual(v, verifier) }), verifier)
	if len(*list) > maxPasswords {
		return fmt.Errorf("user %q has more than %d passwords; remove the oldest", short(name), maxPasswords)
	}
	return nil
}

// Rotating returns the users who have two passwords, and those of them whose newer one does not work with SCRAM,
// because the salts differ.
func (u *Users) Rotating() (names, withoutSCRAM []string) {
	for _, name := range slices.Sorted(maps.Keys(u.byName)) {
		v := u.byName[name]
		if len(v.digest) > 1 || len(v.scram) > 1 {
			names = append(names, name)
		}
		if len(v.scram) > 1 && v.scram[0].KeyFactors != v.scram[1].KeyFactors {
			withoutSCRAM = append(withoutSCRAM, name)
		}
	}
	return names, withoutSCRAM
}

// Password identifies the one with which a client has logged in. The zero value is none.
type Password struct {
	user, verifier string
}

// IsOld reports whether p is no longer the newest password of its user.
func (p Password) IsOld(mechanisms []Mechanism) bool {
	return p.user != "" && !slices.ContainsFunc(mechanisms, func(m Mechanism) bool {
		switch m := m.(type) {
		case digestMechanism:
			all, _ := m.users.digest(p.user)
			return string(all[len(all)-1][:]) == p.verifier
		case scramMechanism:
			all, _ := m.users.scram(p.user)
			return string(all[len(all)-1].StoredKey) == p.verifier
		}
		return false
	})
}

// NewUsers is nobody.
func NewUsers() *Users {
	u := &Users{realm: DigestRealm, byName: make(map[string]*user)}
	_, _ = rand.Read(u.secret[:]) // crypto/rand never returns an error
	return u
}

// Len is how many users there are.
func (u *Users) Len() int { return len(u.byName) }

// Mechanisms are those that at least one user can use.
func (u *Users) Mechanisms() (all []Mechanism) {
	var digest, scram bool
	for _, v := range u.byName {
		digest, scram = digest || len(v.digest) > 0, scram || len(v.scram) > 0
	}
	if digest {
		all = append(all, Digest(u))
	}
	if scram {
		all = append(all, SCRAM(u))
	}
	return all
}

// SetPassword adds a user, or replaces its passwords, for both mechanisms.
func (u *Users) SetPassword(name, password string) error {
	if password == "" || len(password) > maxPasswordBytes {
		return fmt.Errorf("the password of user %q is empty or longer than %d bytes", name, maxPasswordBytes)
	}
	if err := textfile.Check(password); err != nil {
		return fmt.Errorf("the password of user %q: %w", name, err)
	}
	v, err := u.entry(name)
	if err != nil {
		return err
	}
	v.digest = append(v.digest[:0], digestHA1(name, u.realm, password))
	v.scram = append(v.scram[:0], newVerifier(name, password))
	return nil
}

// entry is the user's, made if there is none.
func (u *Users) entry(name string) (*user, error) {
	if why := CheckName(name); why != nil {
		return nil, why
	}
	v := u.byName[name]
	if v == nil {
		if len(u.byName) >= maxUsers {
			return nil, fmt.Errorf("there are more than %d users", maxUsers)
		}
		v = new(user)
		u.byName[name] = v
	}
	return v, nil
}

// CheckName says what is wrong with a user's name. An @ would make it look like a Kerberos principal.
func CheckName(name string) error {
	if name == "" || len(name) > maxNameBytes || !utf8.ValidString(name) || strings.ContainsFunc(name, func(r rune) bool {
		return r == '@' || unicode.IsSpace(r) || unicode.IsControl(r)
	}) {
		return fmt.Errorf("%q is not a valid user name: it must be 1 to %d bytes without spaces, control characters or @", short(name), maxNameBytes)
	}
	return nil
}

// short bounds what an error repeats.
func short(s string) string {
	if len(s) > 64 {
		return s[:64] + "…"
	}
	return s
}

// digest returns a user's verifiers; of one that does not exist, one that nothing matches.
func (u *Users) digest(name string) (all [][md5.Size]byte, ok bool) {
	if v := u.byName[name]; v != nil && len(v.digest) > 0 {
		return v.digest, true
	}
	return append(all, [md5.Size]byte(u.secret[:])), false
}

// scram returns a user's verifiers; of one that does not exist, one that looks the same every time and that nothing
// matches.
func (u *Users) scram(name string) (all []scram.StoredCredentials, ok bool) {
	if v := u.byName[name]; v != nil && len(v.scram) > 0 {
		return v.scram, true
	}
	h := hmac.New(sha256.New, u.secret[:])
	h.Write([]byte(name))
	none := h.Sum(nil)
	v := scram.StoredCredentials{KeyFactors: factorsOf(name), StoredKey: make([]byte, sha256.Size), ServerKey: none}
	if u.randomSalts {
		v.Salt = string(none[:saltBytes])
	}
	return append(all, v), false
}

// The kinds of line in a users' file.
const (
	kindDigest = "digest-md5"
	kindSCRAM  = "scram-sha-256"
	kindPlain  = "plain"
)

// Lines are the lines of a users' file for a user with this password: verifiers, one for each mechanism.
func Lines(name, password string) (string, error) {
	if err := NewUsers().SetPassword(name, password); err != nil {
		return "", err
	}
	ha1, v := digestHA1(name, DigestRealm, password), newVerifier(name, password)
	b64 := base64.StdEncoding.EncodeToString
	return fmt.Sprintf("%s %s %s\n%s %s %d:%s:%s:%s\n", name, kindDigest, hex.EncodeToString(ha1[:]),
		name, kindSCRAM, v.Iters, b64([]byte(v.Salt)), b64(v.StoredKey), b64(v.ServerKey)), nil
}

// ReadFile adds the users of a users' file. Each line is a name, a kind and a verifier, separated by spaces; # starts a comment line:
//
//	bob    digest-md5     MD5 of bob:zk-sasl-md5:password, in hex
//	bob    scram-sha-256  iterations:salt:StoredKey:ServerKey, the last three in base64
//	alice  plain          her password, up to the end of the line
//
// A further pair of verifiers gives a user a second password, whereas a plain line replaces those before it. An error
// names the line, and nothing of what it holds but the user.
func (u *Users) ReadFile(text string) error {
	n := 0
	for line := range strings.Lines(text) {
		n++
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		if err := u.line(line); err != nil {
			return fmt.Errorf("line %d: %w", n, err)
		}
	}
	return nil
}

var errLine = errors.New("expected NAME digest-md5 HASH, NAME scram-sha-256 VERIFIER or NAME plain PASSWORD")

func (u *Users) line(line string) error {
	if err := textfile.Check(line); err != nil {
		return err
	}
	name, rest := cutSpace(line)
	kind, value := cutSpace(rest)
	if value == "" {
		return errLine
	}
	switch strings.ToLower(kind) {
	case kindPlain:
		return u.SetPassword(name, value)
	case kindDigest:
		ha1, err := hex.DecodeString(value)
		if err != nil || len(ha1) != md5.Size {
			return fmt.Errorf("the digest-md5 verifier of user %q is not 32 hex digits", short(name))
		}
		v, err := u.entry(name)
		if err != nil {
			return err
		}
		return add(&v.digest, [md5.Size]byte(ha1), name)
	case kindSCRAM:
		verifier, ok := parseVerifier(value)
		if !ok {
			return fmt.Errorf("the scram-sha-256 verifier of user %q is not iterations:salt:StoredKey:ServerKey", short(name))
		}
		v, err := u.entry(name)
		if err != nil {
			return err
		}
		isRandom := verifier.KeyFactors != factorsOf(name)
		if isRandom && len(v.scram) > 0 && v.scram[0].KeyFactors != verifier.KeyFactors {
			*v = user{digest: v.digest[max(0, len(v.digest)-1):]} // 0.5.0 wrote these lines, and they revoked the earlier ones
		}
		u.randomSalts = u.randomSalts || isRandom
		return add(&v.scram, verifier, name)
	}
	return errLine
}

func parseVerifier(s string) (v scram.StoredCredentials, ok bool) {
	parts := strings.Split(s, ":")
	if len(parts) != 4 {
		return v, false
	}
	var raw [3][]byte
	for i, p := range parts[1:] {
		var err error
		if raw[i], err = base64.StdEncoding.DecodeString(p); err != nil {
			return v, false
		}
	}
	n, err := strconv.Atoi(parts[0])
	if err != nil || n < minIterations || n > maxIterations || len(raw[0]) == 0 || len(raw[0]) > 64 || len(raw[1]) != sha256.Size || len(raw[2]) != sha256.Size {
		return v, false
	}
	v.Iters, v.Salt, v.StoredKey, v.ServerKey = n, string(raw[0]), raw[1], raw[2]
	return v, true
}

func cutSpace(s string) (word, rest string) {
	at := strings.IndexFunc(s, unicode.IsSpace)
	if at < 0 {
		return s, ""
	}
	return s[:at], strings.TrimSpace(s[at:])
}
