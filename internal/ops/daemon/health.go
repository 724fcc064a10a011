package daemon

import "gopherwood/internal/ops/doctor"

// Health returns the source from which the health checks read this server without its admin port.
func (d *Daemon) Health() doctor.Source {
	return doctor.Local{Operator: d.operator, History: d.admin.history}
}
