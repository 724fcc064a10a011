package namespace

import "cmp"

// Update is a change of an inode's attributes. A nil field leaves its attribute as it is.
type Update struct {
	Mode       *uint32 `cbor:"1,keyasint,omitempty"`
	UID        *uint32 `cbor:"2,keyasint,omitempty"`
	GID        *uint32 `cbor:"3,keyasint,omitempty"`
	Modified   *int64  `cbor:"4,keyasint,omitempty"`
	ModifiedNs uint32  `cbor:"5,keyasint,omitempty"` // with Modified

	Accessed   *int64 `cbor:"6,keyasint,omitempty"`
	AccessedNs uint32 `cbor:"7,keyasint,omitempty"`
}

// Valid reports whether all values are in range.
func (u *Update) Valid() bool {
	return (u.Mode == nil || *u.Mode <= ModeBits) && max(u.ModifiedNs, u.AccessedNs) <= MaxModifiedNs
}

// Apply changes a. A nil Update changes nothing.
func (u *Update) Apply(a *Attr) {
	if u == nil {
		return
	}
	a.Mode = *cmp.Or(u.Mode, &a.Mode)
	a.UID = *cmp.Or(u.UID, &a.UID)
	a.GID = *cmp.Or(u.GID, &a.GID)
	if u.Modified != nil {
		a.Modified, a.ModifiedNs = *u.Modified, u.ModifiedNs
	}
	if u.Accessed != nil {
		a.Accessed, a.AccessedNs, a.HasAccessed = *u.Accessed, u.AccessedNs, true
	}
}

// ChangesAccess reports whether the update, which may be nil, sets the mode or the owner.
func (u *Update) ChangesAccess() bool {
	return u != nil && (u.Mode != nil || u.UID != nil || u.GID != nil)
}
