package follow

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/platform/member"
)

// A standalone ZooKeeper commits by itself until it stops, so the link can't show that every transaction has arrived.
// Its transaction log can: once the process is gone, a client that can read the log sends its tail.
//
//	uvarint length │ KindImport │ uvarint length │ KindImport │ … │ 0

// AppendLogTail appends a transaction to an encoded log tail; nil terminates it.
func AppendLogTail(b []byte, x *tree.Txn) []byte {
	if x == nil {
		return append(b, 0)
	}
	c := (&tree.Command{Kind: tree.KindImport, Txn: x}).Append(nil)
	return append(binary.AppendUvarint(b, uint64(len(c))), c...)
}

// Finish takes over from a stopped standalone ZooKeeper, given the tail of its log, which may include transactions that
// are already applied. down reports whether a server's process is certainly gone.
func (f *Follower) Finish(rest io.Reader, down func(member.Line) bool) error {
	if !f.switching.CompareAndSwap(false, true) {
		return errSwitching
	}
	defer f.switching.Store(false)
	term, leads := f.e.Leads()
	if !leads {
		return fmt.Errorf("%w: %w", ErrRetryable, errDeposed)
	}
	l := &link{f: f, e: f.e, term: term} // without a connection
	if err := f.checkStopped(down); err != nil {
		return err
	}
	last, err := l.importLogTail(rest)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrRetryable, err)
	}
	if err := l.proposeAndWait((&tree.Command{Kind: tree.KindAnswer, Term: term}).Append(nil)); err != nil { // a barrier after all of them
		return fmt.Errorf("%w: %w", ErrRetryable, err)
	}
	following, here := f.state()
	if here != last {
		return fmt.Errorf("%w: its log ends with transaction 0x%x, but this ensemble's last transaction is 0x%x: is it the log of the ZooKeeper that was followed?", ErrRetryable, last, here)
	}
	if err := f.checkStopped(down); err != nil {
		return err
	}
	return l.proposeAndWait((&tree.Command{Kind: tree.KindLead, Term: term, Epoch: following.Epoch}).Append(nil))
}

// checkStopped returns nil if ZooKeeper has exactly one voter, and it is down.
func (f *Follower) checkStopped(down func(member.Line) bool) error {
	following, _ := f.state()
	voters := member.ParseContacts(following.Source).Voters()
	for _, line := range voters {
		if !down(line) {
			return fmt.Errorf("%w: ZooKeeper's server %d is still running; stop it, and keep it stopped",
				ErrRetryable, line.ID)
		}
	}
	if len(voters) != 1 {
		return fmt.Errorf("%w: ZooKeeper has %d voters, and one log may lack what the others have committed",
			ErrRetryable, len(voters))
	}
	return nil
}

// importLogTail proposes the transactions of a log tail, and returns the last zxid.
func (l *link) importLogTail(rest io.Reader) (last int64, err error) {
	r := bufio.NewReader(rest)
	for {
		n, err := binary.ReadUvarint(r)
		switch {
		case err != nil:
			return 0, fmt.Errorf("the remainder of its log was not received completely: %w", err)
		case n == 0 && last == 0:
			return 0, errors.New("its log does not continue from this ensemble's last transaction")
		case n == 0:
			return last, nil
		case n > tree.MaxPiecesBytes:
			return 0, fmt.Errorf("a transaction of %d bytes; the limit is %d", n, tree.MaxPiecesBytes)
		}
		b := make([]byte, n)
		if _, err := io.ReadFull(r, b); err != nil {
			return 0, fmt.Errorf("the remainder of its log was not received completely: %w", err)
		}
		var c tree.Command
		if err := c.Decode(b); err != nil || c.Kind != tree.KindImport {
			return 0, errors.Join(errors.New("not a ZooKeeper transaction"), err)
		}
		last = c.Txn.Zxid
		_, here := l.f.state()
		switch {
		case last <= here:
		case len(b) > stageBytes:
			err = l.stageTxn(b)
		default:
			err = l.e.Propose(b, nil)
		}
		if err != nil {
			return 0, err
		}
	}
}
