package daemon

import (
	"gopherwood/internal/cluster/doctor"

	"gopherwood/internal/coord/admin/health"
)

// Health returns the source from which the health checks read this server without its admin port.
func (d *Daemon) Health() doctor.Source {
	return health.Local{Operator: d.operator, History: d.admin.history}
}
