package history

// SetMaxBatch lowers the number of writes in a batch of an undo.
func (c *Client) SetMaxBatch(n int) { c.maxBatch = n }

// SetMaxHeld lowers the memory that an answer may hold.
func (c *Client) SetMaxHeld(bytes int) { c.maxHeld = bytes }

// Limits that tests reach.
const MaxDeletions = maxDeletions
