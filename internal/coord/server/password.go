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
func (s *Server) newPassword(id int64) [16]byte {
	s.Mu.RLock()
	foreign := s.Tree.Follows() || s.cfg.Passwords == PasswordsAuto && s.Tree.FromZooKeeper()
	s.Mu.RUnlock()
	if foreign || s.cfg.Passwords == PasswordsZooKeeper {
		return tree.ForeignPassword(id)
	}
	return randomPassword()
}

func randomPassword() (passwd [16]byte) {
	_, _ = rand.Read(passwd[:]) // crypto/rand never returns an error
	return passwd
}
