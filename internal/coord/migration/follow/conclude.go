package follow

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/platform/member"
)

// Conclude completes a cutover by reconfig whose old voters can't connect to promise. A stopped server follows no
// leader either, so it waits up to timeout until the voters that have promised or are down form a majority.
func (f *Follower) Conclude(ctx context.Context, timeout time.Duration, p Processes) error {
	if !f.switching.CompareAndSwap(false, true) {
		return errors.New("another cutover is waiting for ZooKeeper's servers to be stopped; end that one first")
	}
	defer f.switching.Store(false)
	f.ready.Store(true)
	defer f.ready.Store(false)
	until, signal := f.e.Now().Add(timeout), NewSignal()
	for {
		s, _ := f.state()
		if !s.Elected {
			return nil
		}
		down, missing := stoppedVoters(&s, p)
		wait := switchPoll
		if missing <= 0 {
			wait = idle
			for _, id := range down {
				if err := f.e.Propose((&tree.Command{Kind: tree.KindPromise, Via: uint8(id)}).Append(nil), nil); err != nil {
					return err
				}
			}
		}
		if !f.e.Wait(signal, wait) || ctx.Err() != nil || f.e.Now().After(until) {
			return fmt.Errorf("the cutover is not complete: %d more of ZooKeeper's voters must connect to this ensemble or be stopped", max(missing, 0))
		}
	}
}

// stoppedVoters returns the old voters that are down and have not promised, and how many more a majority needs.
func stoppedVoters(s *tree.Following, p Processes) (down []uint64, missing int) {
	lines := member.ParseContacts(s.Source)
	down = slices.DeleteFunc(Unpromised(lines, s.Promised), func(id uint64) bool { return !p.IsDown(lines[id]) })
	return down, len(lines.Voters())/2 + 1 - len(s.Promised) - len(down)
}

// Unpromised returns the old voters that have not accepted this ensemble's epoch.
func Unpromised(old member.Lines, promised []uint8) []uint64 {
	isExempt := func(id uint64) bool { return old[id].Observer || slices.Contains(promised, uint8(id)) }
	return slices.DeleteFunc(old.IDs(), isExempt)
}

// CheckMembers returns nil if ZooKeeper's set of voters is known for certain.
func (f *Follower) CheckMembers() error {
	_, err := f.servers()
	return err
}
