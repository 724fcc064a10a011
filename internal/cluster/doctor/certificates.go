package doctor

import (
	"time"

	"gopherwood/internal/platform/certs"
	"gopherwood/replica/admin"
)

// certificates reports those of a member that have expired at a time, or will soon.
func (r *Report) certificates(s *admin.Status, at time.Time) {
	var all []certs.Expiry
	for _, c := range s.Certificates {
		all = append(all, certs.Expiry(c))
	}
	for _, p := range certs.Problems(all, at) {
		level := "warning"
		if p.Fatal {
			level = "error"
		}
		r.Add(level, s.Server, certs.Remedy, "%s", p.Text)
	}
}
