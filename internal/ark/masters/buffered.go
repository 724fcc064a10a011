package masters

import (
	"slices"

	"gopherwood/internal/ark/namespace"
	"gopherwood/internal/ark/topology"
	"gopherwood/internal/ark/wire"
	"gopherwood/internal/planted"
)

// growing are the commands that are refused while the metadata servers' disks are full. Renames and reports of data are not:
// programs need them to finish.
var growing = []wire.Op{wire.MakeDir, wire.Create, wire.Draft, wire.MakeNode, wire.HardLink, wire.MakeAt, wire.LinkAt, wire.SetXattr}

func (v *value) lacksSpaceFor(c *wire.Command) bool {
	return v.fleet.MetadataFull && slices.Contains(growing, c.Do)
}

// reserve takes a range for an append.
func (p posix) reserve(c *wire.Command) (int64, error) {
	if c.Flags&wire.Buffered == 0 || planted.TurnsIgnored.On() {
		return p.Reserve(c.Inode, c.Cuts, c.Length, c.Bytes)
	}
	return p.ReserveInTurn(appenderOf(c), c.Inode, c.Cuts, c.Length, c.Bytes)
}

func appenderOf(c *wire.Command) namespace.Appender {
	return namespace.Appender{Session: namespace.Session(c.Session), Number: c.ID}
}

// noteBuffered records what a command that has succeeded means at topology.LevelBuffered.
//
// lineage.WrittenBy is a Lamport clock. Reports raise it to the time of their chunks, and writers start after it. So a chunk
// that is later than the value in a backup was written after that backup.
func (s *State) noteBuffered(now int64, c *wire.Command, d *wire.Done) {
	if s.fleet.Level < topology.LevelBuffered || c.Session == 0 && c.Do != wire.Trimmed && c.Do != wire.Recovered {
		return
	}
	if c.Flags&wire.Buffered != 0 && len(d.Files) > 0 {
		s.posix(now).Buffer(namespace.Session(c.Session), d.Files[0].ID)
	}
	logged := (now + 1) * microseconds
	s.lineage.WrittenBy = max(s.lineage.WrittenBy, logged, min(c.Time, max(s.until, logged)+clockSkew.Microseconds()))
	if c.Level >= topology.LevelBuffered {
		d.After = s.lineage.WrittenBy + 1
	}
}

// noteRewrite tells clients that files may have other data than their attributes suggest.
func (v *value) noteRewrite(now int64) {
	v.lineage.Generation = max(v.lineage.Generation+1, uint64(now), v.fleet.Epoch*1000)
}

// moved returns the names that no longer lead to their inodes.
func (v *value) moved(via []namespace.Entry) (moved []namespace.Entry) {
	for _, e := range via {
		if a, err := v.names.Lookup(e.Dir, e.Name); err != nil || a.ID != e.ID {
			moved = append(moved, e)
		}
	}
	return moved
}
