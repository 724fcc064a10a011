package client

import "context"

// admit takes a call's weight from the bound on pending bytes. Those who must wait get in first come, first served.
func (c *Client) admit(ctx context.Context, k *call) error {
	if c.pending.TryAcquire(c.weight(k)) {
		return nil
	}
	waiting, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(c.life, cancel)()
	if c.pending.Acquire(waiting, c.weight(k)) == nil {
		return nil
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	<-c.ended
	return c.Err()
}

// weight is what a call takes of that bound. One that exceeds it takes all, and so is sent alone.
func (c *Client) weight(k *call) int64 {
	if k.internal {
		return 0
	}
	return int64(min(len(k.frame)+callOverheadBytes, c.opts.MaxPendingBytes))
}
