package catalog

import (
	"net/url"
	"slices"
	"strings"
)

// patroniMember is /service/SCOPE/members/NAME.
type patroniMember struct {
	ConnURL string `json:"conn_url"`
	APIURL  string `json:"api_url"`
	State   string
	Role    string
	Tags    map[string]any
}

func (m *patroniMember) instance(base string) Instance {
	i := Instance{ID: base}
	if u, err := url.Parse(m.ConnURL); err == nil {
		i.Host, i.Port = hostPort(u.Host)
	}
	i.meta("role", m.Role)
	i.meta("state", m.State)
	i.meta("api_url", m.APIURL)
	if m.State != "running" && m.State != "streaming" {
		i.State = Down
	}
	i.quiet = slices.Contains([]string{"true", "on", "yes", "1"}, strings.ToLower(text(m.Tags["noloadbalance"])))
	return i
}

// patroniLeader is /service/SCOPE/leader: the name of the member that holds the leader lock.
func patroniLeader(n *node) (r Record, ok bool) {
	leader := string(head(n.data))
	if n.base != "leader" || len(n.above) == 0 || leader == "" || strings.ContainsAny(leader, "{[\"") {
		return r, false
	}
	r = n.record("patroni", 0, "")
	r.Leader = leader
	return r, true
}

// patroniRoles tags a member as Patroni's health checks /leader, /primary, /standby-leader and /replica would answer: both the
// lock and the member's own role have to agree. During a failover they do not.
func patroniRoles(in *Instance, hasLock bool) {
	role := in.Meta["role"]
	switch {
	case hasLock:
		switch role {
		case "primary", "master", "":
			in.tag("primary")
		case "standby_leader":
			in.tag("standby-leader")
		}
		in.tag("leader")
	case role == "replica" || role == "":
		in.tag("replica")
		if in.quiet {
			in.drain()
		}
	default: // a former primary that has not been demoted yet
		in.drain()
	}
}
