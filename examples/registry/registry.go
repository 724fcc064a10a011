// Package registry is a registry of addresses with leases and a feed, as an example of package replica/service.
// docs/replica/service.md explains it, and cmd/registry has its server and clients.
package registry

import "gopherwood/replica/service"

// State is what is replicated.
type State struct{ Entries map[string]Entry }

// Entry is a key's value. It ends with its lease, like an ephemeral node.
type Entry struct {
	Key, Value string     // in the feed, an empty value means that the key was removed
	Lease      service.ID // its holder's
	Token      service.ID // for fencing
}

// Tx is what the commands get: the state has the type State, and the feed's events have the type Entry.
type Tx = service.Tx[State, Entry]

// ErrTaken is recognized by errors.Is on clients too.
const ErrTaken service.Error = "the key has another holder"

// Registry is the service. Its function is called for each key of a lease that has ended.
var Registry = service.Define(func(tx *Tx, key string) {
	delete(tx.State.Entries, key)
	tx.Emit(Entry{Key: key})
})

// Claim sets a key, unless another lease holds it, and returns a fencing token.
var Claim = service.NewCommand(Registry, "claim", func(tx *Tx, e Entry) (service.ID, error) {
	if old, exists := tx.State.Entries[e.Key]; exists && old.Lease != e.Lease {
		return service.ID{}, ErrTaken
	}
	if err := tx.Attach(e.Key, e.Lease); err != nil {
		return service.ID{}, err
	}
	e.Token = tx.ID
	tx.State.Entries[e.Key] = e
	tx.Emit(e)
	return e.Token, nil
})

// List returns all entries.
var List = service.NewQuery(Registry, "list", func(v service.View[State], _ struct{}) (map[string]Entry, error) {
	return v.State.Entries, nil
})
