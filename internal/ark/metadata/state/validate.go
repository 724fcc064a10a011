package state

import (
	"errors"
	"path"
	"strings"
	"time"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// RoleFor returns the role that a command needs.
func RoleFor(c *wire.Command) wire.Role {
	if c.Op == wire.OpSetLock && c.Lock != nil && c.Lock.Mode == namespace.Exclusive {
		return wire.RoleWriter
	}
	return operations[c.Op].role
}

// IsLeaderOp reports whether a metadata server itself may send an operation.
func IsLeaderOp(op wire.Op) bool { return operations[op].from&fromLeader != 0 }

// Validate checks a command from the network before it is logged, and clears what only the leader may set.
func Validate(c *wire.Command) error {
	op := operations[c.Op]
	if op.from&fromAnyone == 0 && (op.from&fromSession == 0 || c.Session == 0) {
		return errUnsupported(c)
	}
	c.Term, c.Peer, c.Clock, c.Fate, c.Expired = 0, nil, 0, 0, nil
	c.Flags &^= wire.Delegate
	if c.Lock != nil {
		c.Lock.MappedBy = 0
	}
	if c.Op == wire.OpCloseSession {
		c.ID, c.Until = c.Session, 0
	}
	return checkFields(c)
}

// checkFields is the part of Validate that does not depend on how a command has arrived.
func checkFields(c *wire.Command) error {
	op := operations[c.Op]
	if c.Channel >= MaxChannels || c.Count > MaxTempFiles || c.Length < 0 {
		return wire.Refused(wire.Invalid, "channel %d, count %d or length %d is out of range", c.Channel, c.Count, c.Length)
	}
	if need := c.NeededLevel(); need > max(c.Level, topology.MinLevel) {
		return wire.Refused(wire.Invalid, "command %d uses feature level %d, but declares level %d", c.Op, need, c.Level)
	}
	if c.Set != nil && !c.Set.Valid() {
		return wire.Refused(wire.Invalid, "the mode or the modification time is out of range")
	}
	if c.By != nil && len(c.By.Program) > wire.MaxLabel || c.Client != nil && max(len(c.Client.Host), len(c.Client.Purpose), len(c.Client.Process.Program)) > wire.MaxLabel {
		return wire.Refused(wire.Invalid, "the name of a client or a program has up to %d bytes", wire.MaxLabel)
	}
	if op.validate == nil {
		return nil
	}
	return op.validate(c)
}

func errUnsupported(c *wire.Command) error {
	return wire.Refused(wire.Unknown, "the metadata servers do not support command %d; is the client a newer version?", c.Op)
}

func checkRegisterServer(c *wire.Command) error {
	if c.Server == nil {
		return errUnsupported(c)
	}
	return nil
}

func checkPath(c *wire.Command) error { return CheckPath(c.Path) }

func checkRename(c *wire.Command) error { return errors.Join(CheckPath(c.Path), CheckPath(c.To)) }

func checkMknod(c *wire.Command) error { return errors.Join(CheckPath(c.Path), checkNode(c.Node)) }

func checkLink(c *wire.Command) error { return errors.Join(checkSubject(c), CheckPath(c.To)) }

// checkSubject checks a command that takes an inode or a path.
func checkSubject(c *wire.Command) error {
	if c.Inode != 0 {
		return nil
	}
	return checkPath(c)
}

func checkOpen(c *wire.Command) error {
	if opensByInode(c) {
		return checkSizes(c)
	}
	return checkPath(c)
}

// checkSizes checks a command that names inodes by number.
func checkSizes(c *wire.Command) error {
	if len(c.Name) > wire.MaxPath || len(c.ToName) > wire.MaxPath || len(c.Value) > namespace.MaxXattrValue || c.Bytes < 0 || c.Count < 0 {
		return wire.Refused(wire.Invalid, "a name, a value or a size is out of range")
	}
	return nil
}

func checkCreateAt(c *wire.Command) error {
	if err := checkSizes(c); err != nil || c.Node != nil && *c.Node == (wire.Node{Kind: namespace.File}) {
		return err
	}
	return checkNode(c.Node)
}

func checkLock(c *wire.Command) error {
	if err := checkSizes(c); err != nil || c.Lock != nil && c.Lock.Valid() {
		return err
	}
	return wire.Refused(wire.Invalid, "a lock needs a mode, and a range that is not empty")
}

func checkOpenFiles(c *wire.Command) error {
	h := c.OpenFiles
	if err := checkSizes(c); err != nil || h != nil && h.Longest() <= wire.MaxOpenFileChanges {
		return err
	}
	return wire.Refused(wire.Invalid, "a command pins, unpins or closes up to %d files", wire.MaxOpenFileChanges)
}

func checkNode(n *wire.Node) error {
	switch {
	case n == nil || n.Kind == namespace.File || n.Kind > namespace.BlockDevice:
		return wire.Refused(wire.Invalid, "a node must be a directory, a symbolic link or a special file")
	case n.Kind != namespace.Link && n.Target != "":
		return wire.Refused(wire.Invalid, "only a symbolic link has a target")
	case n.Kind == namespace.Link && (n.Target == "" || len(n.Target) > namespace.MaxTarget || strings.Contains(n.Target, "\x00")):
		return wire.Refused(wire.Invalid, "the target of a symbolic link must have 1 to %d bytes, and no NUL", namespace.MaxTarget)
	}
	return nil
}

// CheckPath refuses a path that is not absolute and clean.
func CheckPath(p string) error {
	switch {
	case len(p) > wire.MaxPath:
		return wire.Refused(wire.Invalid, "a path has %d bytes; the limit is %d", len(p), wire.MaxPath)
	case p == "" || p[0] != '/' || path.Clean(p) != p:
		return wire.Refused(wire.Invalid, "%q is not a valid path: it must begin with / and contain no empty element, . or ..", p)
	}
	return nil
}

// Reasons for which requests have to wait.
var (
	ErrRestored = wire.Refused(wire.NotReady,
		"the metadata was restored, and is not yet reconciled with the disks: see gopherwood ark status")
	ErrNaming = wire.Refused(wire.NotReady, "the directories are still being indexed after the upgrade")
)

// Admit refuses a valid command that must not be logged now. full is set if it adds files while the disks of the
// metadata servers are full.
func (s *State) Admit(c *wire.Command, e Ensemble) (full bool, err error) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	switch {
	case s.isRestored(e):
		return false, ErrRestored
	case c.Level > s.cluster.Level: // this server may only be lagging
		return false, wire.Refused(wire.NotReady,
			"the request needs feature level %d, and the cluster is at %d: upgrade all servers",
			c.Level, s.cluster.Level)
	case (c.Op == wire.OpSetQuota || c.Op == wire.OpSetCache || c.Op == wire.OpBeginCopy) && s.dirNames().Pending():
		return false, ErrNaming
	case c.MakesFile() && time.Since(s.unwritableAt) < failoverWait && !allWritable(&s.cluster):
		// A new file would use only the chains that recover first.
		err = wire.Refused(wire.NotReady, "chains are failing over")
	}
	return s.cluster.MetadataFull && operations[c.Op].effect == addsFiles, err
}
