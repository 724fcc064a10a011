package server

// Migration is a server's part in a live migration: following a ZooKeeper ensemble (following.go), the cutover and
// rollback (takeover.go), and leading ZooKeepers that stand by (standby.go). It is idle in a server that never migrates.
type Migration struct {
	srv       *Server // constant
	following following
	standby   standingBy
}

func (m *Migration) init(s *Server) {
	m.srv = s
	m.standby.init(s)
}

// Migration returns the server's migration state and steps.
func (s *Server) Migration() *Migration { return &s.migration }
