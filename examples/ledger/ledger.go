package main

import (
	"fmt"
	"math"

	"gopherwood/replica"
)

// The keys of the replicated state. The journal, which is large and only appended to, sorts first, so that compactions
// of the frequently written keys overlap only its tail.
const (
	keyEntries    = "ledger/entries"    // the number of journal entries
	keyUpgrades   = "ledger/upgrades"   // the enabled version, minus one
	keyClients    = "ledger/clients"    // the number of registrations
	keyLastClient = "ledger/lastclient" // the newest client ID
)

func entryKey(n uint64) string      { return fmt.Sprintf("journal/%016x", n) }
func accountKey(name string) string { return "ledger/account/" + name }
func clientKey(id uint64) string    { return fmt.Sprintf("ledger/client/%016x", id) }
func slotKey(slot uint64) string    { return fmt.Sprintf("ledger/slot/%016x", slot) }

// release is what one version of this program can apply.
type release struct {
	version    uint64
	operations map[string]operation
}

// operation moves money, or refuses without changing anything.
type operation struct {
	since uint64 // the version that introduced it
	apply func(*txn, *command) refusal
}

// current is this program. Version 2 added withdraw.
var current = release{version: 2, operations: map[string]operation{
	"deposit":  {since: 1, apply: deposit},
	"transfer": {since: 1, apply: transfer},
	"withdraw": {since: 2, apply: withdraw},
}}

// apply runs one command. If this release cannot apply it as the other members do, it fails the transaction, which
// stops this member. Returning a refusal instead would make its state differ from theirs for good.
func (r release) apply(t *txn, in replica.Command) reply {
	c, err := decodeCommand(in.Data)
	if err != nil {
		t.fail(err)
		return reply{}
	}
	if c.Since > enabledVersion(t) { // old and new releases agree on this without knowing the operation
		return reply{Refused: notEnabled}
	}
	switch c.Op {
	case "register":
		return register(t, in.TimeMs)
	case "upgrade":
		return r.upgrade(t, c.Version)
	}
	op, ok := r.operations[c.Op]
	if !ok {
		t.fail(fmt.Errorf("unknown operation %q; upgrade this server", c.Op))
		return reply{}
	}
	return once(t, c, func() reply {
		if why := op.apply(t, c); why != "" {
			return reply{Refused: why}
		}
		entry := t.number(keyEntries) + 1
		t.setNumber(keyEntries, entry)
		t.set(entryKey(entry), in.Data)
		return reply{Entry: entry, Balance: new(t.number(accountKey(c.Account)))}
	})
}

func enabledVersion(t *txn) uint64 { return 1 + t.number(keyUpgrades) }

// upgrade is the replicated switch: all members enable a version at the same position in the log.
func (r release) upgrade(t *txn, version uint64) reply {
	if version > enabledVersion(t) {
		t.setNumber(keyUpgrades, version-1)
	}
	r.checkVersion(t)
	return reply{Version: enabledVersion(t)}
}

// checkVersion fails the transaction if the state is too new for this release.
func (r release) checkVersion(t *txn) {
	if v := enabledVersion(t); v > r.version {
		t.fail(fmt.Errorf("the ledger is at version %d, but this program supports only %d; upgrade this server", v, r.version))
	}
}

func deposit(t *txn, c *command) refusal {
	balance := t.number(accountKey(c.Account))
	if balance > math.MaxUint64-c.Amount {
		return balanceOverflow
	}
	t.setNumber(accountKey(c.Account), balance+c.Amount)
	return ""
}

func withdraw(t *txn, c *command) refusal {
	balance := t.number(accountKey(c.Account))
	if balance < c.Amount {
		return insufficientFunds
	}
	t.setNumber(accountKey(c.Account), balance-c.Amount)
	return ""
}

func transfer(t *txn, c *command) refusal {
	if t.number(accountKey(c.Account)) < c.Amount {
		return insufficientFunds
	}
	if why := deposit(t, &command{Account: c.To, Amount: c.Amount}); why != "" {
		return why
	}
	return withdraw(t, c)
}
