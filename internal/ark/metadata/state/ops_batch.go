package state

import "gopherwood/internal/ark/common/wire"

// The handler of a batch uses the table of operations, so the table's declaration can't name it.
func init() {
	operations[wire.OpBatch] = operation{fromSession, writer, checkBatch, txn.batch, usesFiles}
}

// batch applies several commands of one session. None of them has to wait for another client.
func (t txn) batch(c *wire.Command) *wire.Result {
	t.delegations().NoteProgress(c.Holder)
	all := &wire.Result{Time: t.now * microseconds, Batch: make([]wire.Result, len(c.Batch))}
	for i, one := range c.Batch {
		one.Session, one.Time, one.Clock = c.Session, c.Time, c.Clock
		then := t
		if limit := maxDeferral.Milliseconds(); one.At > t.now-limit && one.At < t.now+limit {
			then.now = one.At
		}
		all.Batch[i] = *then.doAsLogged(one)
		if one.At != 0 { // the session keeps the result, so it should be small
			all.Batch[i] = wire.Result{Error: all.Batch[i].Error, Text: all.Batch[i].Text}
		}
	}
	return all
}

func checkBatch(c *wire.Command) error {
	bytes := 0
	for _, one := range c.Batch {
		if one == nil || operations[one.Op].from&fromBatch == 0 || len(one.Written) > wire.MaxRanges {
			return wire.Refused(wire.Invalid, "a batch has a command that can't be part of one")
		}
		one.Level = c.Level
		if err := checkFields(one); err != nil {
			return err
		}
		bytes += len(one.Data)
	}
	if len(c.Batch) > wire.MaxCommands || bytes > wire.MaxCommandBytes {
		return wire.Refused(wire.Invalid, "a batch has up to %d commands, and up to %d bytes of data", wire.MaxCommands, wire.MaxCommandBytes)
	}
	return nil
}
