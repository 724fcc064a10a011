package topology

import "slices"

// Denials are the certificates that no server accepts. They are immutable.
type Denials struct {
	Rev  uint64   `cbor:"1,keyasint,omitempty"` // of the Cluster that first had this list
	List []Denial `cbor:"2,keyasint,omitempty"` // oldest first
}

// Denial denies all certificates with one key.
type Denial struct {
	Key  string `cbor:"1,keyasint"`           // see certs.KeyID
	Name string `cbor:"2,keyasint,omitempty"` // of the certificate, if that was known
	AtMs int64  `cbor:"3,keyasint,omitempty"`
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
