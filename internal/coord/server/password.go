package server

import (
	"crypto/rand"

	"gopherwood/internal/coord/state/tree"
)

// Passwords says which passwords new sessions get. A client shows its session's when it comes back.
type Passwords uint8

const (
	// PasswordsAuto are PasswordsZooKeeper while the state is one that was taken over from a ZooKeeper, so that it can go
	// back there with its sessions, else PasswordsRandom.
	PasswordsAuto Passwords = iota
	// PasswordsRandom can't be guessed.
	PasswordsRandom
	// PasswordsZooKeeper are those that ZooKeeper computes from the session's id, which everybody can do.
	PasswordsZooKeeper
)

// newPassword is the password of a new session.
func (s *Server) newPassword(id int64) (passwd [16]byte, err error) {
	rule := s.cfg.Passwords
	s.Mu.RLock()
	if s.Tree.Follows() || rule == PasswordsAuto && s.Tree.FromZooKeeper() {
		rule = PasswordsZooKeeper
	}
	s.Mu.RUnlock()
	if rule == PasswordsZooKeeper {
		return tree.ForeignPassword(id), nil
	}
	_, err = rand.Read(passwd[:])
	return passwd, err
}
