package admission

import (
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"

	"gopherwood/internal/coord/state"
	"gopherwood/internal/coord/state/leadership"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/zk"
)

// Selector names clients: "ip:" and an address or a network, a scheme and a user of it, or "user:" and a user of any
// scheme.
type Selector string

// ParseSelector checks a selector, and returns its usual form.
func ParseSelector(text string) (Selector, error) {
	scheme, name, _ := strings.Cut(text, ":")
	switch {
	case scheme == "ip":
		if address, err := netip.ParseAddr(name); err == nil {
			return Selector("ip:" + address.Unmap().WithZone("").String()), nil
		}
		network, err := netip.ParsePrefix(name)
		if err != nil {
			return "", fmt.Errorf("%.100q is not an IP address, or a network such as 192.0.2.0/24", name)
		}
		return Selector("ip:" + network.Masked().String()), nil
	case !slices.Contains(UserSchemes, scheme) || name == "" || len(name) > maxSelectorBytes:
		return "", fmt.Errorf("%.100q is not a user; give NAME, digest:NAME, sasl:NAME or x509:SUBJECT, of up to %d bytes",
			name, maxSelectorBytes)
	}
	return Selector(text), nil
}

// UserSchemes are those of the selectors that name users.
var UserSchemes = []string{"user", state.SchemeDigest, state.SchemeSASL, state.SchemeX509}

// Matches reports whether one of a client's identities is selected.
func (s Selector) Matches(ids []zk.ID) bool {
	scheme, name, _ := strings.Cut(string(s), ":")
	return slices.ContainsFunc(ids, func(id zk.ID) bool {
		if scheme == "ip" && id.Scheme == scheme && id.ID != name {
			network, _ := netip.ParsePrefix(name) // what is invalid contains nothing, and is in nothing
			address, _ := netip.ParseAddr(id.ID)
			return network.Contains(address)
		}
		isScheme := id.Scheme == scheme || scheme == "user" && slices.Contains(UserSchemes, id.Scheme)
		return isScheme && (id.ID == name || state.UserOf(id) == name)
	})
}

// blockPrefix begins the name of a child of /zookeeper/config that blocks clients. That znode's ACL lets only operators
// create one.
const blockPrefix = "blocked:"

// BlockPath is the znode whose existence blocks the selected clients.
func (s Selector) BlockPath() string {
	return zk.Join(leadership.ConfigPath, blockPrefix+url.PathEscape(string(s)))
}

// ErrBlocked is why a blocked client is refused.
var ErrBlocked = errors.New("an operator has blocked this user or address (gopherwood cluster block)")

// Blocks are the clients that the ensemble refuses.
type Blocks struct {
	list  atomic.Pointer[[]Selector]
	pzxid int64 // of /zookeeper/config when list was read; guarded by the tree's write lock
}

// Update is called under the tree's write lock after it has changed. It reports whether others are blocked now.
func (b *Blocks) Update(t *tree.Tree) bool {
	_, _, pzxid, _ := t.WatchState(leadership.ConfigPath)
	if pzxid == b.pzxid {
		return false
	}
	var list []Selector
	t.Children(leadership.ConfigPath, state.SuperAuth, func(name []byte) bool {
		escaped, isBlock := strings.CutPrefix(string(name), blockPrefix)
		if text, err := url.PathUnescape(escaped); isBlock && err == nil {
			list = append(list, Selector(text))
		}
		return true
	})
	slices.Sort(list)
	b.pzxid = pzxid
	b.list.Store(&list)
	return len(list) > 0
}

// List returns the selectors, sorted. The caller must not change them.
func (b *Blocks) List() []Selector {
	if list := b.list.Load(); list != nil {
		return *list
	}
	return nil
}

// Covers reports whether a client with these identities is blocked.
func (b *Blocks) Covers(ids []zk.ID) bool {
	return slices.ContainsFunc(b.List(), func(s Selector) bool { return s.Matches(ids) })
}
