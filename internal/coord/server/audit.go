package server

import (
	"strings"

	"gopherwood/history/change"
	"gopherwood/internal/coord/server/audit"
	"gopherwood/internal/coord/state"
	"gopherwood/internal/coord/state/leadership"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/wire"
	"gopherwood/internal/engine/replica"
	"gopherwood/zk"
)

// The audit log (FinalRequestProcessor, AuditHelper): the server that a client is connected to writes a line for each
// of its changes, and for each attempt at one, when it is applied. Every server writes one for each ephemeral node that
// goes with its session (DataTree.deleteNodes). All of this is called by the loop, which Log.Add never makes to wait.

// auditWrite is the line of a write of this server's client, or the lines of a multi.
func (s *Server) auditWrite(cmd *tree.Command, res *tree.Result) {
	if s.cfg.Audit == nil || len(cmd.Ops) == 0 || cmd.Kind != tree.KindWrite && cmd.Kind != tree.KindMulti {
		return
	}
	e := audit.Event{Session: cmd.Session, User: AuditUsers(cmd.Auth), Result: audit.Success}
	if len(cmd.Auth) > 0 && cmd.Auth[0].Scheme == schemeIP {
		e.IP = cmd.Auth[0].ID
	}
	switch {
	case cmd.Kind == tree.KindWrite && len(res.Ops) == 0:
		if res.Code != zk.OK {
			e.Result = audit.Failure
		}
		s.auditOp(e, &cmd.Ops[0], res.Path)
	case res.Code != zk.OK || res.Failed() != zk.OK:
		e.Operation, e.Result = audit.OpMulti, audit.Failure
		s.cfg.Audit.Add(&e)
	default:
		for i := range cmd.Ops {
			switch o := &res.Ops[i]; {
			case cmd.Ops[i].Code == zk.OpRemoveRecursive:
				for _, path := range o.Removed {
					s.auditOp(e, &tree.Op{Code: zk.OpDelete, Path: path}, "")
				}
			case !o.Existed:
				s.auditOp(e, &cmd.Ops[i], o.Path)
			}
		}
	}
}

// auditAsked is auditWrite for what a client of this server has asked for, and ZooKeeper has answered.
func (s *Server) auditAsked(res *tree.Result) {
	var cmd tree.Command
	if s.cfg.Audit != nil && len(res.Command) > 0 && cmd.Decode(res.Command) == nil {
		s.auditWrite(&cmd, res)
	}
}

// auditOp is the line of one write. made is the path of a node that was created, which may have got a number.
func (s *Server) auditOp(e audit.Event, o *tree.Op, made string) {
	e.Znode = o.Path
	switch tree.EffectOf(o.Code) {
	case tree.Creates:
		e.Operation = audit.OpCreate
		if o.Mode.IsValid() {
			e.ZnodeType = strings.ToLower(o.Mode.String())
		}
		if made != "" && e.Result == audit.Success {
			e.Znode = made
		}
	case tree.Deletes:
		e.Operation = audit.OpDelete
	case tree.SetsData:
		e.Operation = audit.OpSetData
	case tree.SetsACL:
		e.Operation, e.ACL = audit.OpSetACL, auditACL(o.ACL)
	default: // a check changes nothing
		return
	}
	s.cfg.Audit.Add(&e)
}

// auditReconfig is the line of a client's reconfig. Its connection's reader calls it.
func (s *Server) auditReconfig(c *conn, code zk.Code) {
	e := audit.Event{Session: c.session, User: AuditUsers(c.auth), IP: c.auth[0].ID, Operation: audit.OpReconfig, Result: audit.Failure}
	if code == zk.OK {
		e.Znode, e.Result = leadership.ConfigPath, audit.Success
	}
	s.cfg.Audit.Add(&e)
}

// AuditUsers are the names of a client, without those of its digests' hashes (AuthUtil.getUsers).
func AuditUsers(ids []zk.ID) string {
	var all []string
	for _, id := range ids {
		if id.Scheme == schemeAnySASL {
			continue // says nothing about who it is
		}
		if user := state.UserOf(id); strings.TrimSpace(user) != "" {
			all = append(all, user)
		}
	}
	return strings.Join(all, ",")
}

// auditACL is an ACL as text (ZKUtil.aclToString), with commas between its entries, and with no hash of a password in
// it.
func auditACL(acl []zk.ACL) string {
	entries := make([]string, len(acl))
	for i, a := range acl {
		name := a.ID.ID
		if a.ID.Scheme == state.SchemeDigest {
			name = state.UserOf(a.ID) + ":x"
		}
		entries[i] = a.ID.Scheme + ":" + name + ":" + wire.PermText(a.Perms)
	}
	return strings.Join(entries, ",")
}

// auditEnded is the lines of the nodes that have gone with their sessions. A server that is still catching up says
// nothing: it has told of them before, or others have.
func (s *Server) auditEnded(res *tree.Result) {
	if s.cfg.Audit == nil || !s.CaughtUp.Load() {
		return
	}
	e := audit.Event{User: s.auditUser, Operation: audit.OpDeleteEphemeral, Result: audit.Success}
	for e.Session, e.Znode = range res.Ephemerals {
		s.cfg.Audit.Add(&e)
	}
}

// revived tells Config.Changed and the audit log about a KindRevive.
func revived(s *Server, c *replica.Command, cmd *tree.Command, res *tree.Result) {
	for i := range res.Ops {
		w, code := &cmd.Revivals[i], res.Ops[i].Code
		if w.Action == change.ActionSetACL && code == zk.OK && s.cfg.Changed != nil {
			s.cfg.Changed(w.Path, true)
		}
		if uint64(c.Origin) == s.origin() {
			s.auditWrite(&tree.Command{Kind: tree.KindWrite, Auth: cmd.Auth, Ops: []tree.Op{tree.RevivalOp(w)}}, &tree.Result{Code: code})
		}
	}
}
