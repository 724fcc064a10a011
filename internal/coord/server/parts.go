package server

import (
	"time"

	"gopherwood/internal/coord/admission"
	"gopherwood/internal/coord/history/historyserver"
	"gopherwood/internal/coord/migration"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/member"
)

// The parts in other packages, and the server as they see it.

// initParts gives each part what it needs.
func (s *Server) initParts() {
	cfg := &s.cfg
	s.quotas = admission.Quotas{Store: &s.Store, Enforce: cfg.EnforceQuota, IgnoreMarks: cfg.IgnoreQuotaMarks}
	s.memory.Init(admission.MemoryConfig{
		Limit: cfg.Memory, Server: member.Inside(cfg.ID), Store: &s.Store, Runner: &s.Runner, Log: s.log,
		Input: &s.inTotal, Replies: &s.replies.total, Watches: &s.watches,
		Send: func(to member.ID, report []byte) {
			if s.Attached.Load() {
				s.rep.ToMember(to, report)
			}
		},
	})
	s.Tree = tree.New(s.history.Init(historyserver.Config{
		Journal: cfg.Journal, Exclude: cfg.HistoryExclude, MaxFrame: cfg.MaxFrame, MaxEntry: DefaultMaxEntry,
		Limit: cfg.Memory, Memory: &s.memory, Quotas: &s.quotas,
		Store: &s.Store, Readiness: &s.Readiness, Runner: &s.Runner, Log: s.log, Ensemble: (*ensembleHost)(s),
	}))
	s.keeper.enabled, s.keeper.noisy = cfg.KeeperExtensions, s.noisy
	s.replies.cfg, s.replies.memory, s.replies.conns = cfg, &s.memory, &s.connCount
	s.lead = s.newLeader()
	s.migration.Init(migration.Config{
		ID: cfg.ID, Follow: cfg.Follow, Rejoin: cfg.Rejoin, Standby: cfg.Standby, StandbyDoor: cfg.StandbyDoor,
		HandshakeTimeout: cfg.HandshakeTimeout, Store: &s.Store, Readiness: &s.Readiness, Runner: &s.Runner,
		Leader: s.lead, Log: s.log, Clients: (*clientHost)(s), Ensemble: (*ensembleHost)(s),
	})
}

// Memory returns the server's memory accounting.
func (s *Server) Memory() *admission.Memory { return &s.memory }

// History returns the server's history, also if it records none.
func (s *Server) History() *historyserver.History { return &s.history }

// Migration returns the server's migration state and steps.
func (s *Server) Migration() *migration.Migration { return &s.migration }

// ensembleHost implements the Ensemble interfaces of the history and of the migration.
type ensembleHost Server

func (h *ensembleHost) Propose(data []byte, w replica.Waiter) error { return h.rep.Propose(data, w) }
func (h *ensembleHost) TryPropose(data []byte, w replica.Waiter) error {
	return h.rep.TryPropose(data, w)
}
func (h *ensembleHost) ReadIndex(w replica.Waiter) { h.rep.ReadIndex(w) }
func (h *ensembleHost) ID() uint64                 { return h.rep.Status().Ensemble }
func (h *ensembleHost) InService() bool            { return h.ServesWithin(h.cfg.ElectionGrace) }
func (h *ensembleHost) ReadBarrier(timeout time.Duration) error {
	return ReadBarrier((*Server)(h), timeout)
}
func (h *ensembleHost) RequireBaseLevel() error      { return (*Server)(h).requireBaseLevel() }
func (h *ensembleHost) Listed() string               { return (*Server)(h).Listed() }
func (h *ensembleHost) Stalled(d time.Duration) bool { return h.contact.stall.exceeds(d, h.Age()) }

func (h *ensembleHost) Silence() (silence, limit time.Duration) {
	return h.contact.silence(h.Age(), 0), (*Server)(h).patience(h.cfg.MinSessionTimeoutMs)
}

// clientHost implements migration.Clients.
type clientHost Server

func (h *clientHost) Answered(res *tree.Result)   { (*Server)(h).auditAsked(res) }
func (h *clientHost) DisconnectAll(reason string) { h.killAll(reason) }

func (h *clientHost) Applied(c *replica.Command, cmd *tree.Command, res *tree.Result) {
	(*Server)(h).applied(c, cmd, res)
}

func (h *clientHost) EndSession(id int64, reason string) {
	if c, _ := h.forgetSession(id); c != nil && reason != "" {
		c.kill(reason)
	}
}
