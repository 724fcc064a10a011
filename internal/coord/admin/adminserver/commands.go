package adminserver

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"gopherwood/internal/coord/admin/access"
)

// command is a command of the admin port under its names, the first of which it is called by in its answer.
type command struct {
	names   []string
	serving bool // it needs a server that serves
	run     func(*Operator, *call)
	post    bool          // it is sent with POST
	action  access.Action // if it needs an identity; else 0
}

var commands = []command{
	{names: []string{"configuration", "conf", "config"}, serving: true, run: (*Operator).putConf},
	{names: []string{"connection_stat_reset", "crst"}, serving: true, run: func(o *Operator, _ *call) { o.srv.ResetConnections() }},
	{names: []string{"connections", "cons"}, serving: true, run: (*Operator).putCons},
	{names: []string{"dirs"}, serving: true, run: (*Operator).putDirs},
	{names: []string{"dump"}, serving: true, run: (*Operator).putDump},
	{names: []string{"environment", "env", "envi"}, run: (*Operator).putEnv},
	{names: []string{"get_trace_mask", "gtmk"}, run: func(_ *Operator, c *call) { c.put("tracemask", 0) }},
	{names: []string{"hash"}, serving: true, run: (*Operator).putHash},
	{names: []string{"initial_configuration", "icfg"}, serving: true, run: (*Operator).putInitialConf},
	{names: []string{"is_read_only", "isro"}, serving: true, run: func(o *Operator, c *call) { c.put("read_only", o.srv.IsReadOnly()) }},
	{names: []string{"last_snapshot", "lsnp"}, serving: true, run: (*Operator).putLastSnapshot},
	{names: []string{"leader", "lead"}, serving: true, run: (*Operator).putLeader},
	{names: []string{"monitor", "mntr"}, run: (*Operator).putMonitor},
	{names: []string{"observer_connection_stat_reset", "orst"}, serving: true, run: func(*Operator, *call) {}}, // nothing of it is counted
	{names: []string{"observers", "obsr"}, serving: true, run: (*Operator).putObservers},
	{names: []string{"restore", "rest"}, serving: true, run: (*Operator).restore, post: true, action: access.Restore},
	{names: []string{"ruok"}, serving: true, run: func(*Operator, *call) {}},
	{names: []string{"server_stats", "srvr"}, serving: true, run: (*Operator).putSrvr},
	{names: []string{"set_trace_mask", "stmk"}, run: (*Operator).setTraceMask},
	{names: []string{"shed_connections", "shed"}, serving: true, run: shedConnections, post: true, action: access.Evict},
	{names: []string{"snapshot", "snap"}, run: (*Operator).snapshot, action: access.Export}, // checks for a quorum itself
	{names: []string{"stat_reset", "srst"}, serving: true, run: func(o *Operator, _ *call) { o.srv.ResetStats() }},
	{names: []string{"stats", "stat"}, serving: true, run: (*Operator).putStat},
	{names: []string{"system_properties", "sysp"}, run: (*Operator).putProperties},
	{names: []string{"top"}, run: (*Operator).putTop},
	{names: []string{"voting_view"}, serving: true, run: (*Operator).putVoters},
	{names: []string{"watch_summary", "wchs"}, serving: true, run: (*Operator).putWatches},
	{names: []string{"watches", "wchc"}, serving: true, run: func(o *Operator, c *call) {
		c.put("session_id_to_watched_paths", o.watched(o.Gate.Paths(c.request), &c.listed))
	}},
	{names: []string{"watches_by_path", "wchp"}, serving: true, run: func(o *Operator, c *call) {
		all := byPath(o.watched(o.Gate.Paths(c.request), &c.listed))
		members := make(object, len(all))
		for i := range all {
			members[i] = objectMember{all[i].path, &all[i].sessions}
		}
		c.put("path_to_session_ids", members)
	}},
	{names: []string{"zabstate"}, run: (*Operator).putZabState},
}

func (o *Operator) listCommands(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	for _, c := range commands {
		fmt.Fprintf(w, "<a href=\"%s/%s\">%s</a>\n<br/>\n", o.cfg.CommandURL, c.names[0], c.names[0])
	}
}

// serveCommand answers as ZooKeeper does: an error is a field of the answer, and a status only where a command needs an
// identity.
func (o *Operator) serveCommand(w http.ResponseWriter, r *http.Request) {
	name := r.PathValue("name")
	c := &call{request: r, writer: w}
	i := slices.IndexFunc(commands, func(c command) bool { return slices.Contains(c.names, name) })
	if i < 0 {
		c.fail(0, "Unknown command: "+short(name))
		c.answer(o, w, short(name))
		return
	}
	cmd := &commands[i]
	post := r.Method == http.MethodPost
	switch {
	case cmd.post != post && post:
		w.Header().Set("Allow", "GET, HEAD")
		c.fail(http.StatusMethodNotAllowed, "this command requires GET")
	case cmd.post != post:
		w.Header().Set("Allow", "POST")
		c.fail(http.StatusMethodNotAllowed, "this command requires POST")
	case cmd.serving && o.isSilent():
		c.fail(0, strings.TrimSpace(notServing))
	case cmd.action == access.Export && o.cfg.NoSnapshot && r.Header.Get("Authorization") != "":
		c.fail(http.StatusServiceUnavailable, "the command is disabled by admin.snapshot.enabled")
	case cmd.action != 0 && !o.Gate.admitCommand(c, cmd.action):
	default:
		cmd.run(o, c)
	}
	if c.caller != nil {
		o.Gate.audit(r, c.caller, cmd.action, c.err == nil)
	}
	c.answer(o, w, cmd.names[0])
}

// short cuts what a client sent and gets back; JSON takes care of its characters.
func short(text string) string { return text[:min(len(text), maxEcho)] }
