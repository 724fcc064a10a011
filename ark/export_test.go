package ark

// AsUser returns the trash as another user sees it.
func (t Trash) AsUser(uid uint32) Trash { return Trash{t.c, uid} }

// StreamBytes returns how much of the streams' budget is in use.
func (c *Client) StreamBytes() int64 { return c.streams.Load() }
