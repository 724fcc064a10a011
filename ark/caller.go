package ark

import (
	"gopherwood/internal/ark/access"
	"gopherwood/internal/ark/topology"
	"gopherwood/internal/ark/unixmode"
	"gopherwood/internal/ark/wire"
)

// user returns who the process is now. An administrator's certificate gives it the rights of root.
func (c *Client) user() *access.Caller {
	who := &access.Caller{Client: c.core}
	if c.claimed != nil {
		who.User = *c.claimed
	} else {
		who.User = unixmode.Process()
	}
	if cert := c.core.Certificate(); cert != nil {
		who.Exempt = wire.RoleOf(cert) >= wire.RoleAdmin
	}
	return who
}

// caller returns the user to whom the modes of files apply. They apply to nobody while the servers would give that
// user's new files to root.
func (c *Client) caller() *access.Caller {
	who := c.user()
	if f := c.core.Cluster(); len(f.Tables) > 0 && f.Level < topology.LevelRecovery {
		who.Exempt = true
	}
	return who
}
