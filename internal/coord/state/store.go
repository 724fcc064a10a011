package state

import (
	"strings"
	"sync"

	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/engine/replica"
	"gopherwood/zk"
)

// Store is a server's tree, with the lock that guards it. The loop goroutine holds the write lock during a batch.
type Store struct {
	Mu   sync.RWMutex
	Tree *tree.Tree
}

// Read lets f read the state, and keeps the loop waiting meanwhile. f changes nothing and keeps nothing.
func (s *Store) Read(f func(*tree.Tree)) {
	s.Mu.RLock()
	defer s.Mu.RUnlock()
	f(s.Tree)
}

// TakeView is the state of one moment, which nobody has to wait for. Whoever has it calls done when it is read.
func (s *Store) TakeView() (v *tree.View, done func()) {
	s.Mu.Lock()
	defer s.Mu.Unlock()
	v = s.Tree.View()
	return v, func() {
		s.Mu.Lock()
		defer s.Mu.Unlock()
		v.Close()
	}
}

// The schemes with which a client can authenticate itself (ProviderRegistry), as far as the state depends on them.
const (
	SchemeDigest = "digest"
	SchemeX509   = "x509"
	SchemeSASL   = "sasl"
)

// ACLSchemes are the schemes that ACLs may have on every server of an ensemble, whatever its configuration: what a
// command does must not depend on which of the servers has a certificate. server.Security decides which of them are
// taken at a server's edge.
var ACLSchemes = []string{SchemeX509, SchemeSASL}

// TreeOptions are those of the state.
var TreeOptions = tree.Options{Schemes: ACLSchemes}

// SuperAuth may read and write everything.
var SuperAuth = []zk.ID{{Scheme: tree.SchemeSuper}}

// UserOf is an identity's name (AuthenticationProvider.getUserName).
func UserOf(id zk.ID) string {
	if id.Scheme == SchemeDigest {
		user, _, _ := strings.Cut(id.ID, ":")
		return user
	}
	return id.ID
}

// EnvOf is the environment of a command, with the stamp that the tree gives it as TimeMs.
func EnvOf(t *tree.Tree, c *replica.Command) tree.Env {
	env := tree.Env{Index: c.Index, Term: c.Term, TimeMs: c.TimeMs, ClockMs: c.ClockMs, Origin: uint64(c.Origin)}
	env.TimeMs = tree.Stamp(t, env)
	return env
}
