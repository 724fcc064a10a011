package ark

import "gopherwood/internal/ark/wire"

// closeLater keeps sending a Close that has timed out, and reports whether it does; it ignores other commands. The file
// would otherwise stay open as long as the session, and keep its space after it is removed.
//
// ch is the channel that the command was sent on, or nil. It stays taken, so that the command applies only once: the
// session may have opened the file several times.
func (c *Client) closeLater(cmd wire.Command, session uint64, ch *channel) bool {
	if cmd.Do != wire.Close {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return false
	}
	c.tasks.Go(func() {
		if ch == nil {
			select {
			case ch = <-c.orders:
			case <-c.ctx.Done():
				return
			}
			ch.seq++
			cmd.Session, cmd.Channel, cmd.Seq = session, ch.number, ch.seq
		}
		_ = c.chart.Call(c.ctx, wire.Do, &cmd, &wire.Done{}) // the caller has been told that the outcome is unknown
		c.orders <- ch
	})
	return true
}
