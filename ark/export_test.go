package ark

// AsUser returns the trash as another user sees it.
func (t Trash) AsUser(uid uint32) Trash { return Trash{t.c, uid} }
