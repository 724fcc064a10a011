package offline

import (
	"fmt"
	"slices"
	"strings"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"gopherwood/internal/engine/datadir"
	"gopherwood/internal/engine/fsm"
	"gopherwood/internal/engine/node"
	"gopherwood/internal/platform/timetext"
)

// SkipWarning is what the operator consents to with RestoreConfig.Skip.
const SkipWarning = "later commands may get other results than their clients were told, " +
	"because they are applied without the skipped ones"

// Skipped describes a command that Recover leaves out.
type Skipped struct {
	ID    fsm.CommandID `json:"id"`
	Bytes int           `json:"bytes"`
	Time  time.Time     `json:"time"`
	// Copies are the first later commands with the same data that are not skipped, such as a client's retries.
	Copies []fsm.CommandID `json:"copies,omitempty"`
}

// String is a sentence without the command's data.
func (s Skipped) String() string {
	text := fmt.Sprintf("command %v has %d bytes, and is from %s", s.ID, s.Bytes, timetext.Both(s.Time))
	if len(s.Copies) > 0 {
		text += fmt.Sprintf("; the later commands %v have the same data, "+
			"and probably have to be skipped in the same run", s.Copies)
	}
	return text
}

// skip makes the source leave commands out, after checking that the log would apply them.
func (s *recovery) skip(c *RestoreConfig) error {
	if len(c.Skip) == 0 {
		return nil
	}
	found, err := s.find(c.Skip)
	if err != nil {
		return err
	}
	for _, id := range c.Skip {
		if !slices.ContainsFunc(found, func(one Skipped) bool { return one.ID == id }) {
			return s.notSkippable(id)
		}
	}
	var described []string
	for _, one := range found {
		described = append(described, one.String())
		if c.Skipping != nil {
			c.Skipping(one)
		}
	}
	if !c.AllowDataLoss {
		return fmt.Errorf("%w: %s (%s). To proceed, add --allow-data-loss",
			ErrDataLoss, SkipWarning, strings.Join(described, "; "))
	}
	s.skipped = c.Skip
	return nil
}

// find returns those of some commands that the log would apply.
func (s *recovery) find(ids []fsm.CommandID) (found []Skipped, err error) {
	lastWith := make(map[string]int) // by data: the place in found
	search := node.NewOmitter(s.BaseState, func(c node.Command) bool {
		id := fsm.IDOf(&c, s.Cluster)
		if slices.Contains(ids, id) {
			lastWith[string(c.Data)] = len(found)
			found = append(found, Skipped{ID: id, Bytes: len(c.Data), Time: datadir.TimeOf(c.TimeMs)})
		} else if i, same := lastWith[string(c.Data)]; same && len(found[i].Copies) < maxNamedCopies {
			found[i].Copies = append(found[i].Copies, id)
		}
		return false
	})
	err = s.Scan(func(entries []*pb.Entry) error {
		for _, e := range entries {
			search.Rewrite(e)
		}
		return nil
	})
	return found, err
}

func (s *recovery) notSkippable(id fsm.CommandID) error {
	if id.Tag != fsm.TagOf(s.Cluster) {
		return fmt.Errorf("command %v is from another ensemble, or from before a recovery; "+
			"take the ID from the latest error in the server's log, or start again from the original directory", id)
	}
	if id.Index <= s.Base.GetIndex() {
		return fmt.Errorf("command %v cannot be skipped: this server has applied everything up to index %d for good; "+
			"use another survivor, or restore a backup", id, s.Base.GetIndex())
	}
	return fmt.Errorf("its log, which ends at index %d, has no command %v, or only as a repeat that is not applied; "+
		"take the ID from the latest error in the server's log", s.Index, id)
}

// unchangedUpTo is the last index up to which the new log has the source's commands. A database must not be beyond it.
func (s *recovery) unchangedUpTo() uint64 {
	last := s.Index
	for _, id := range s.skipped {
		last = min(last, id.Index-1)
	}
	return last
}

// newRewriter returns a function that takes the portable entries after the snapshot, in order.
func (s *recovery) newRewriter() func(*pb.Entry) *pb.Entry {
	if len(s.skipped) == 0 {
		return func(e *pb.Entry) *pb.Entry { return e }
	}
	omits := func(c node.Command) bool { return slices.Contains(s.skipped, fsm.IDOf(&c, s.Cluster)) }
	return node.NewOmitter(s.BaseState, omits).Rewrite
}
