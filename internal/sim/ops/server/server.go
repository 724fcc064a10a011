// Package server wraps the coordination service's state machine for the operator simulator.
//
// Backups, data directories and the admin port identify a service by its state machine's Go type. This package and its
// type have the real names, so that recoveries and archivers accept a simulated server.
package server

import (
	"gopherwood/internal/coord/server"
	"gopherwood/internal/engine/replica"
)

// Server is the real state machine with two hooks, which run on the replica's loop.
type Server struct {
	*server.Server
	BeforeApply func(*replica.Command) // may change the command
	AfterTick   func()                 // may block
}

// Apply implements replica.StateMachine.
func (s *Server) Apply(c replica.Command) any {
	s.BeforeApply(&c)
	return s.Server.Apply(c)
}

// Tick implements replica.Ticker.
func (s *Server) Tick(nowMs int64) {
	s.Server.Tick(nowMs)
	s.AfterTick()
}
