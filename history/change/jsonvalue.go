package change

import (
	"encoding/json"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

// Hex is a zxid or a session ID that JSON carries as a hexadecimal string, because many of its readers lose the low bits
// of long integers.
type Hex int64

// String is the number with the prefix 0x.
func (h Hex) String() string { return "0x" + strconv.FormatUint(uint64(h), 16) }

// MarshalText implements encoding.TextMarshaler.
func (h Hex) MarshalText() ([]byte, error) { return []byte(h.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler. It also accepts a decimal number.
func (h *Hex) UnmarshalText(text []byte) error {
	digits, base := string(text), 10
	if rest, ok := strings.CutPrefix(digits, "0x"); ok {
		digits, base = rest, 16
	}
	v, err := strconv.ParseUint(digits, base, 64)
	if err != nil {
		return fmt.Errorf("%.40q is not a number such as 0x1f or 31", text)
	}
	*h = Hex(v)
	return nil
}

// Millis is a time in milliseconds since the Unix epoch, which JSON carries in RFC 3339 format, in UTC.
type Millis int64

// String is the time with three decimals.
func (m Millis) String() string {
	return time.UnixMilli(int64(m)).UTC().Format("2006-01-02T15:04:05.000Z")
}

// MarshalText implements encoding.TextMarshaler.
func (m Millis) MarshalText() ([]byte, error) { return []byte(m.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (m *Millis) UnmarshalText(text []byte) error {
	t, err := time.Parse(time.RFC3339, string(text))
	if err != nil {
		return fmt.Errorf("%.40q is not a time in RFC 3339 format", text)
	}
	*m = Millis(t.UnixMilli())
	return nil
}

// MarshalText implements encoding.TextMarshaler.
func (c Cause) MarshalText() ([]byte, error) { return []byte(c.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (c *Cause) UnmarshalText(text []byte) error { return parseName(c, "cause", text) }

// MarshalText implements encoding.TextMarshaler.
func (o Op) MarshalText() ([]byte, error) { return []byte(o.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (o *Op) UnmarshalText(text []byte) error { return parseName(o, "operation", text) }

// MarshalText implements encoding.TextMarshaler.
func (k Kind) MarshalText() ([]byte, error) { return []byte(k.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (k *Kind) UnmarshalText(text []byte) error { return parseName(k, "kind", text) }

// MarshalText implements encoding.TextMarshaler.
func (a Action) MarshalText() ([]byte, error) { return []byte(a.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (a *Action) UnmarshalText(text []byte) error { return parseName(a, "action", text) }

// parseName is the inverse of String for constants that count from 1.
func parseName[T interface {
	~uint8
	fmt.Stringer
}](to *T, what string, text []byte) error {
	var names []string
	for v := T(1); v < math.MaxUint8 && v.String() != T(0).String(); v++ {
		if v.String() == string(text) {
			*to = v
			return nil
		}
		names = append(names, v.String())
	}
	return fmt.Errorf("unknown %s %.40q; must be one of %s", what, text, strings.Join(names, ", "))
}

// jsonStat has the fields that `get --json` prints.
type jsonStat wire.JSONStat[Hex, Millis]

func jsonStatOf(s zk.Stat) jsonStat { return jsonStat(wire.JSONStatOf[Hex, Millis](s)) }

func (s jsonStat) stat() zk.Stat {
	return zk.Stat{
		Czxid: int64(s.Czxid), Mzxid: int64(s.Mzxid), Pzxid: int64(s.Pzxid), Ctime: int64(s.Ctime), Mtime: int64(s.Mtime),
		Version: s.Version, Cversion: s.Cversion, Aversion: s.Aversion, EphemeralOwner: int64(s.EphemeralOwner),
		DataLength: s.DataLength, NumChildren: s.NumChildren,
	}
}

// jsonEntry is one entry of an ACL. An ID that is not UTF-8 is in IDBase64 as well, since JSON would alter it.
type jsonEntry struct {
	Scheme   string    `json:"scheme"`
	ID       string    `json:"id"`
	IDBase64 []byte    `json:"idBase64,omitempty"`
	Perms    jsonPerms `json:"perms"`
}

func jsonACLOf(acl []zk.ACL) (entries []jsonEntry) {
	for _, a := range acl {
		e := jsonEntry{Scheme: a.ID.Scheme, ID: a.ID.ID, Perms: jsonPerms(a.Perms)}
		if !utf8.ValidString(e.ID) {
			e.IDBase64 = []byte(e.ID)
		}
		entries = append(entries, e)
	}
	return entries
}

func aclOf(entries []jsonEntry) (acl []zk.ACL) {
	for _, e := range entries {
		if e.IDBase64 != nil {
			e.ID = string(e.IDBase64)
		}
		acl = append(acl, zk.ACL{Perms: zk.Perms(e.Perms), ID: zk.ID{Scheme: e.Scheme, ID: e.ID}})
	}
	return acl
}

// jsonPerms are letters, such as "cdrwa", or a number if a client has set bits that have no letter.
type jsonPerms zk.Perms

func (p jsonPerms) MarshalJSON() ([]byte, error) {
	if zk.Perms(p)&^zk.PermAll != 0 {
		return json.Marshal(int32(p))
	}
	return strconv.AppendQuote(nil, wire.PermText(zk.Perms(p))), nil
}

func (p *jsonPerms) UnmarshalJSON(b []byte) error {
	if len(b) < 2 || b[0] != '"' {
		return json.Unmarshal(b, (*int32)(p))
	}
	*p = 0
	for _, c := range b[1 : len(b)-1] {
		perm := wire.PermOf(c)
		if perm == 0 {
			return fmt.Errorf("permissions %.40s: must be letters of %q", b, wire.PermLetters)
		}
		*p |= jsonPerms(perm)
	}
	return nil
}
