package topology

import "slices"

// Denials are the certificates that no server accepts. They are immutable.
type Denials struct {
	Rev  uint64   `cbor:"1,keyasint,omitempty"` // of the Cluster that first had this list
	List []Denial `cbor:"2,keyasint,omitempty"` // oldest first
	// Cancelled has the denials that have been cancelled, with the time of that. It needs LevelLeases.
	Cancelled []Denial `cbor:"3,keyasint,omitempty"`
}

// Denial denies all certificates with one key.
type Denial struct {
	Key  string `cbor:"1,keyasint" json:"key"`                      // see certs.KeyID
	Name string `cbor:"2,keyasint,omitempty" json:"name,omitempty"` // of the certificate, if that was known
	AtMs int64  `cbor:"3,keyasint,omitempty" json:"at_ms"`
}

// All returns a copy of the list. d may be nil.
func (d *Denials) All() []Denial {
	if d == nil {
		return nil
	}
	return slices.Clone(d.List)
}

// Keys returns the denied keys. d may be nil.
func (d *Denials) Keys() (keys []string) {
	for _, one := range d.All() {
		keys = append(keys, one.Key)
	}
	return keys
}
