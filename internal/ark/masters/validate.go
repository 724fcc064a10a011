package masters

import (
	"errors"
	"path"

	"gopherwood/internal/ark/wire"
)

// validate refuses what a client can't have done.
func validate(c *wire.Command) error {
	known := c.Do == wire.Begin || c.Do == wire.Join && c.Server != nil || c.Do >= wire.End && c.Do <= wire.Rename && c.Session != 0
	if !known {
		return wire.Refused(wire.Unknown, "masters don't know command %d; is the client of a later version?", c.Do)
	}
	c.Term = 0
	if c.Do == wire.End {
		c.ID = c.Session
	}
	if c.Channel >= MaxChannels || c.Count > MaxDrafts || c.Length < 0 {
		return wire.Refused(wire.Invalid, "channel %d, count %d or length %d is out of range", c.Channel, c.Count, c.Length)
	}
	switch c.Do {
	case wire.MakeDir, wire.Create, wire.Place, wire.Open, wire.Remove:
		return checkPath(c.Path)
	case wire.Rename:
		return errors.Join(checkPath(c.Path), checkPath(c.To))
	}
	return nil
}

func checkPath(p string) error {
	switch {
	case len(p) > MaxPath:
		return wire.Refused(wire.Invalid, "a path has %d bytes; up to %d are possible", len(p), MaxPath)
	case p == "" || p[0] != '/' || path.Clean(p) != p:
		return wire.Refused(wire.Invalid, "%q is no path: it begins with / and has no empty part, . or ..", p)
	}
	return nil
}
