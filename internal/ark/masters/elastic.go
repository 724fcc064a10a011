package masters

import (
	"slices"
	"time"

	"gopherwood/internal/ark/topology"
	"gopherwood/internal/ark/wire"
)

// elastic carries out the leader's commands of topology.LevelElastic. It returns nil for any other.
func (s *State) elastic(now int64, c *wire.Command) *wire.Done {
	switch c.Do {
	case wire.Turns:
		if s.fleet.ChangeAll(c.Next, s.leastVersion(now)) && slices.ContainsFunc(c.Next, func(c topology.Chain) bool { return !c.Writable() }) {
			s.unsettled = time.Now()
		}
	case wire.Configure:
		s.fleet.Apply(c.Edit)
	case wire.AddTables:
		return &wire.Done{Text: text(s.addTables(now, c))}
	default:
		return nil
	}
	return &wire.Done{}
}

func (s *State) addTables(now int64, c *wire.Command) (err error) {
	if len(s.fleet.Chains) != c.Count { // the leader gave up waiting for the same command
		return nil
	}
	for i := 0; i < len(c.Tables) && err == nil; i++ {
		if c.Count == 0 {
			err = s.fleet.Found(c.Tables[i])
		} else {
			err = s.fleet.Extend(c.Tables[i], s.leastVersion(now), c.All)
		}
	}
	return err
}
