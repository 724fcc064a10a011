package masters

import (
	"errors"
	"path"
	"strings"

	"gopherwood/internal/ark/namespace"
	"gopherwood/internal/ark/topology"
	"gopherwood/internal/ark/wire"
)

// validate refuses what a client can't have done.
func validate(c *wire.Command) error {
	known := c.Do == wire.Begin || c.Do == wire.Join && c.Server != nil || c.Do >= wire.End && c.Do <= wire.Discard && c.Session != 0
	if !known {
		return wire.Refused(wire.Unknown, "the metadata servers do not support command %d; is the client a newer version?", c.Do)
	}
	c.Term = 0
	if c.Do == wire.End {
		c.ID, c.Until = c.Session, 0
	}
	if c.Channel >= MaxChannels || c.Count > MaxDrafts || c.Length < 0 {
		return wire.Refused(wire.Invalid, "channel %d, count %d or length %d is out of range", c.Channel, c.Count, c.Length)
	}
	if need := levelOf(c); c.Level < need {
		return wire.Refused(wire.Invalid, "command %d uses feature level %d, but declares level %d", c.Do, need, c.Level)
	}
	if c.Set != nil && !c.Set.Valid() {
		return wire.Refused(wire.Invalid, "the mode or the modification time is out of range")
	}
	if c.Do >= wire.MakeAt && c.Do <= wire.Discard || c.Do == wire.Open && c.Inode != 0 && c.Level >= topology.LevelPOSIX {
		return checkPOSIX(c)
	}
	switch c.Do {
	case wire.MakeDir, wire.Create, wire.Place, wire.Open, wire.Remove:
		return checkPath(c.Path)
	case wire.Rename:
		return errors.Join(checkPath(c.Path), checkPath(c.To))
	case wire.MakeNode:
		return errors.Join(checkPath(c.Path), checkNode(c.Node))
	case wire.HardLink:
		return errors.Join(checkSubject(c), checkPath(c.To))
	case wire.SetAttr:
		return checkSubject(c)
	}
	return nil
}

// levelOf is the lowest feature level at which every server applies a client's command in the same way.
func levelOf(c *wire.Command) uint16 {
	if c.Do == wire.Discard || c.Flags&wire.Buffered != 0 || c.Time != 0 || c.Edit != nil && (c.Edit.Full != nil || c.Edit.MetadataFull != nil) {
		return topology.LevelBuffered
	}
	byNumber := c.Do >= wire.MakeAt && c.Do <= wire.Hold || c.Dir != 0 || c.ToDir != 0 || c.Name != "" || c.ToName != ""
	if byNumber || c.Flags != 0 || c.Bytes != 0 || c.Value != "" || c.Lock != nil || c.Holds != nil || c.Set != nil && (c.Set.Accessed != nil || c.Set.AccessedNs != 0) {
		return topology.LevelPOSIX
	}
	if c.Next != nil || c.Edit != nil || c.Tables != nil || c.Server != nil && (c.Server.Rack != "" || c.Server.Usage != nil) {
		return topology.LevelElastic
	}
	newOp := c.Do >= wire.MakeNode && c.Do <= wire.SetAttr
	if newOp || c.Set != nil || c.Node != nil || c.Replace || c.NoFollow || len(c.Written) > 0 {
		return topology.LevelIntegrity
	}
	return topology.LevelInitial
}

// checkPOSIX checks a command that names inodes by number.
func checkPOSIX(c *wire.Command) error {
	switch h := c.Holds; {
	case len(c.Name) > MaxPath || len(c.ToName) > MaxPath || len(c.Value) > namespace.MaxXattrValue || c.Bytes < 0 || c.Count < 0:
		return wire.Refused(wire.Invalid, "a name, a value or a size is out of range")
	case c.Do == wire.SetLock && (c.Lock == nil || !c.Lock.Valid()):
		return wire.Refused(wire.Invalid, "a lock needs a mode, and a range that is not empty")
	case c.Do == wire.Hold && (h == nil || max(len(h.Pin), len(h.Unpin), len(h.Close), len(h.Abandon)) > wire.MaxHolds):
		return wire.Refused(wire.Invalid, "a command pins, unpins or closes up to %d files", wire.MaxHolds)
	case c.Do == wire.MakeAt && (c.Node == nil || *c.Node != wire.Node{Kind: namespace.File}):
		return checkNode(c.Node)
	}
	return nil
}

// checkSubject checks a command that takes an inode or a path.
func checkSubject(c *wire.Command) error {
	if c.Inode != 0 {
		return nil
	}
	return checkPath(c.Path)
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

func checkPath(p string) error {
	switch {
	case len(p) > MaxPath:
		return wire.Refused(wire.Invalid, "a path has %d bytes; the limit is %d", len(p), MaxPath)
	case p == "" || p[0] != '/' || path.Clean(p) != p:
		return wire.Refused(wire.Invalid, "%q is not a valid path: it must begin with / and contain no empty element, . or ..", p)
	}
	return nil
}
