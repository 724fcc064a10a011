package shell

import (
	"fmt"
	"io"
	"strings"

	"gopherwood/history/change"
	"gopherwood/internal/coord/wire"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/lists"
	"gopherwood/zk"
)

// jsonStat is a Stat as --json prints it: zxids and sessions in hexadecimal, as ZooKeeper writes them everywhere, since
// JSON's readers lose the lower bits of long integers.
type jsonStat = wire.JSONStat[change.Hex, change.Millis]

func jsonStatOf(s zk.Stat) *jsonStat { return new(wire.JSONStatOf[change.Hex, change.Millis](s)) }

func when(ms int64) string { return change.Millis(ms).String() }

// WriteStat prints a Stat with the names that ZooKeeper's shell uses. when formats a time.
func WriteStat(w io.Writer, s zk.Stat, when func(ms int64) string) {
	fmt.Fprintf(w, "cZxid = %s\nctime = %s\nmZxid = %s\nmtime = %s\npZxid = %s\ncversion = %d\ndataVersion = %d\naclVersion = %d\n"+
		"ephemeralOwner = %s\ndataLength = %d\nnumChildren = %d\n",
		cliutil.Hex(s.Czxid), when(s.Ctime), cliutil.Hex(s.Mzxid), when(s.Mtime), cliutil.Hex(s.Pzxid), s.Cversion, s.Version, s.Aversion, cliutil.Hex(s.EphemeralOwner),
		s.DataLength, s.NumChildren)
}

// aclText is an ACL as parseACL takes it.
func aclText(list []zk.ACL) string {
	return lists.Join(list, ",", aclEntryText)
}

func aclEntryText(a zk.ACL) string { return a.ID.Scheme + ":" + a.ID.ID + ":" + wire.PermText(a.Perms) }

// ParseACL reads "scheme:id:perms,…" as ZooKeeper's shell does: the id may hold colons (IPv6 addresses, digests).
func ParseACL(s string) ([]zk.ACL, error) {
	var list []zk.ACL
	for part := range strings.SplitSeq(s, ",") {
		first, last := strings.Index(part, ":"), strings.LastIndex(part, ":")
		if first <= 0 || first == last {
			return nil, cliutil.Usagef("ACL %q: must be scheme:id:perms, as in world:anyone:cdrwa", part)
		}
		a := zk.ACL{ID: zk.ID{Scheme: part[:first], ID: part[first+1 : last]}}
		for _, c := range []byte(part[last+1:]) {
			p := wire.PermOf(c)
			if p == 0 {
				return nil, cliutil.Usagef("ACL %q: permission %q, must be of %s", part, c, wire.PermLetters)
			}
			a.Perms |= p
		}
		list = append(list, a)
	}
	return list, nil
}

const aclHelp = `An ACL is a comma-separated list of scheme:id:perms. The permissions are c(reate), d(elete), r(ead), w(rite)
and a(dmin):

  world:anyone:r
  digest:user:BASE64HASH:cdrwa
  ip:10.0.0.0/8:rw
  auth::cdrwa                    the identities authenticated with --auth`

// eventName is what watch calls an event: None says that the client has reconnected, and may have missed others.
func eventName(t zk.EventType) string {
	if t == zk.EventNone {
		return "Reconnected"
	}
	return t.String()
}
