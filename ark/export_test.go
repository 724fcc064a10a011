package ark

// StreamBytes returns how much of the streams' budget is in use.
func (c *Client) StreamBytes() int64 { return c.buffers.Used() }
