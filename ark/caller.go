package ark

import (
	"gopherwood/internal/ark/client/access"
	"gopherwood/internal/ark/client/unixmode"
	"gopherwood/internal/ark/common/wire"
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
