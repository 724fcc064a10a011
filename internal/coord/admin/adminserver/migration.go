package adminserver

import (
	"cmp"
	"errors"
	"io"
	"net/http"
	"strconv"
	"time"

	"gopherwood/internal/coord/migration"
	"gopherwood/internal/coord/migration/migrate"
	"gopherwood/internal/coord/migration/standby"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/platform/adminhttp"
	"gopherwood/internal/platform/member"
	"gopherwood/replica/admin"
)

// Migration is how it goes with a move from ZooKeeper: the admin port's /migration, which "gopherwood migrate status" reads.
// Zxids are hexadecimal.
type Migration struct {
	// State is "following": ZooKeeper has the say; "elected": it has handed over, and a majority of its old voters has to agree, until
	// when nobody writes; "leading": this ensemble has it, with ZooKeeper's data; "returned": its
	// data go back to ZooKeeper, and it serves nobody; "none": it has nothing of a ZooKeeper's.
	State     string `json:"state"`
	Leads     bool   `json:"leads"`             // this server does; the others know less
	Servers   string `json:"servers,omitempty"` // ZooKeeper's, as /zookeeper/config has them
	Leader    string `json:"leader,omitempty"`  // ZooKeeper's that the link goes to
	Follows   bool   `json:"follows"`           // the link is there, and the state complete
	Switching bool   `json:"switching"`         // a switch has begun, and its outcome is not known
	Ready     bool   `json:"ready"`             // ZooKeeper's servers may be stopped for it
	Problem   string `json:"problem,omitempty"`
	Zxid      string `json:"zxid"`                // of the last transaction that is here
	Proposed  string `json:"proposed,omitempty"`  // of ZooKeeper's last one, when it last said so
	Behind    int64  `json:"behind"`              // how many that is
	HeardMs   int64  `json:"heardMs"`             // how long ago ZooKeeper's leader was last heard
	Txns      int64  `json:"transactions"`        // taken over since this server started
	Digests   int64  `json:"digests"`             // of which were compared with ZooKeeper's digest
	Links     int64  `json:"links"`               // to ZooKeeper's leaders since then
	Snapshots int64  `json:"snapshots"`           // ZooKeeper's whole states since then
	Differs   string `json:"differs,omitempty"`   // since which transaction the tree is not ZooKeeper's
	Waiting   int    `json:"waiting"`             // writes of clients here that ZooKeeper has not answered
	Here      int    `json:"sessionsHere"`        // sessions of clients that came to this ensemble
	Elsewhere int    `json:"sessionsAtZooKeeper"` // and of all others

	Number    uint64    `json:"number"`                 // this server's among ZooKeeper's
	Client    string    `json:"client,omitempty"`       // where clients reach it
	Joining   bool      `json:"joining"`                // the servers here are about to be ZooKeeper's voters
	InDoubt   bool      `json:"inDoubt"`                // they may be, and it will show
	Votes     bool      `json:"votes"`                  // this server takes part in deciding there already
	Promised  []uint8   `json:"promised,omitempty"`     // ZooKeeper's old voters that have agreed
	CanFollow bool      `json:"canFollow"`              // this server was told whom to follow
	MayFollow bool      `json:"mayFollow"`              // ZooKeepers may, as a standby
	Handed    bool      `json:"handedOver"`             // they do by a change of their members, and can have the say again by one
	Standby   []Standby `json:"standby,omitempty"`      // those that follow over this server
	Lines     string    `json:"standbyLines,omitempty"` // the server.N lines with which they find their leader
	Rivals    []Rival   `json:"rivals,omitempty"`       // ZooKeeper's old servers that lead again; the leader knows them

	Revision int      `json:"revision"`                  // MigrationRevision
	ID       uint64   `json:"id"`                        // this server's in its own ensemble
	Members  []uint64 `json:"members,omitempty"`         // of this ensemble, by ID
	Original string   `json:"originalServers,omitempty"` // Servers as ZooKeeper has them, without the client addresses that follow has added
	Blocked  string   `json:"blocked,omitempty"`         // why the migration keeps writes from succeeding
	Provable bool     `json:"rollbackProvable"`          // a rollback leaves a marker, by which a snapshot proves that it has all data
	Pending  bool     `json:"rollbackPending"`           // a rollback has ended writes here, and no ZooKeeper has proved yet that it has them all
	Stale    string   `json:"stale,omitempty"`           // why the ZooKeeper that leads is not followed: it lacks data; the leader knows it
	StaleMs  int64    `json:"staleMs,omitempty"`         // how old that verdict is; ZooKeeper may have been restarted since
	// Unwatched are the old servers whose client port the leader can't reach. They have no Mode.
	Unwatched []Rival `json:"unwatched,omitempty"`
	// Former is Servers after "migrate finish", for as long as they are watched.
	Former string `json:"formerServers,omitempty"`
	// Departed are the old servers that were a standby over this server, as they were when they left.
	Departed []Standby `json:"departedStandby,omitempty"`
	// Clients counts the sessions on each old server, by its ID.
	Clients map[uint64]int `json:"sessionsByServer,omitempty"`
	// Refused says why an old server may not join the standby over this server, by its ID.
	Refused map[uint64]string `json:"refused,omitempty"`
	// NextPingMs is how long it is until ZooKeeper's leader is expected to ping; 0 if that is unknown.
	NextPingMs int64 `json:"nextPingMs,omitempty"`
	// KeeperExtensions says that this server runs with that setting, which ZooKeeper lacks.
	KeeperExtensions bool `json:"keeperExtensions,omitempty"`
}

// MigrationRevision is that of the migration API. 1 adds /migration/preflight, a lease on /migration/join,
// /migration/switch in the state "elected", and /migration/lead during a rollback by reconfig.
const MigrationRevision = 1

// Standby is a ZooKeeper that follows this ensemble.
type Standby struct {
	ID      uint64 `json:"id"`
	Addr    string `json:"address"`
	Follows bool   `json:"follows"` // it has everything, and serves clients
	Zxid    string `json:"zxid"`    // of the last transaction that it has said that it has
	Behind  int64  `json:"behind"`  // how many came since
	HeardMs int64  `json:"heardMs"` // how long ago it was heard
}

// Migration is how it goes now.
func (o *Operator) Migration() *Migration {
	a, state, on := o.srv.Migration().Following()
	m := Migration{
		State: o.moveState(), Leads: o.srv.IsLeading(), Leader: a.Leader, Follows: a.Follows, Problem: a.Problem, Switching: a.Switching, Ready: a.Ready, Txns: a.Txns, Digests: a.Digests, Links: a.Links,
		Snapshots: a.Snapshots, Waiting: state.Asks, Joining: state.Joining, InDoubt: state.Change != 0, Votes: a.Votes, Promised: state.Promised,
	}
	m.Number, m.Client, m.CanFollow = o.srv.Migration().NumberThere(), o.srv.Client(), o.srv.Migration().CanFollow()
	m.KeeperExtensions = o.limits.KeeperExtensions
	m.Revision, m.ID, m.Members = MigrationRevision, o.limits.ID, o.memberIDs()
	m.Blocked, m.Pending, m.Stale, m.Rivals = o.srv.Migration().Blocked(), state.Pending, a.Stale, o.Rivals()
	_, source, _ := o.srv.Migration().Standby()
	original, _ := member.ParseConfig(cmp.Or(state.Source, source))
	m.Original, m.Servers = original.String(), member.ParseContacts(cmp.Or(state.Source, source)).String()
	if m.Unwatched = o.unwatched(); m.Servers == "" {
		m.Former = member.ParseContacts(o.oldServers.servers()).String()
	}
	m.Provable = state.Marked || !state.Pending
	var zxid int64
	o.srv.Read(func(t *tree.Tree) {
		zxid = t.LastZxid()
		t.Sessions(func(s tree.SessionInfo) bool {
			m.countSession(s.Owner, on && !state.Elected)
			return true
		})
	})
	m.Zxid = hex(zxid)
	if on && !state.Returned && !state.Elected {
		m.Lines = migration.LinesAfter(state.Source, o.srv.Configured()).String()
	}
	if state.Wrong != 0 {
		m.Differs = hex(state.Wrong)
	}
	if a.Proposed != 0 {
		m.Proposed = hex(a.Proposed)
		m.Behind = between(zxid, a.Proposed)
	}
	if a.Stale != "" {
		m.StaleMs = time.Since(a.StaleAt).Milliseconds()
	}
	m.NextPingMs = max(time.Until(a.NextPing).Milliseconds(), 0)
	if !a.HeardAt.IsZero() {
		m.HeardMs = time.Since(a.HeardAt).Milliseconds()
	}
	o.addStandby(&m, zxid)
	return &m
}

// countSession counts a session where its client is. While ZooKeeper leads, its servers don't say which has one.
func (m *Migration) countSession(owner uint64, follows bool) {
	via, through := tree.Via(owner)
	if owner != 0 && !through {
		m.Here++
		return
	}
	if m.Elsewhere++; through && !follows {
		if m.Clients == nil {
			m.Clients = map[uint64]int{}
		}
		m.Clients[uint64(via)]++
	}
}

// addStandby adds what there is to know of ZooKeepers that follow.
func (o *Operator) addStandby(m *Migration, zxid int64) {
	followers, source, may := o.srv.Migration().Standby()
	if m.MayFollow = may; !may {
		return
	}
	m.Refused = o.srv.Migration().OldServers().Refused()
	o.srv.Read(func(t *tree.Tree) { m.Handed = t.Members() != "" })
	describe := func(all []standby.Follower) (described []Standby) {
		for _, f := range all {
			described = append(described, Standby{
				ID: uint64(f.Number), Addr: f.Addr, Follows: f.Follows, Zxid: hex(f.Zxid), Behind: between(f.Zxid, zxid), HeardMs: time.Since(f.HeardAt).Milliseconds(),
			})
		}
		return described
	}
	m.Standby, m.Departed = describe(followers), describe(o.srv.Migration().OldServers().Departed())
	switch ours, _ := member.ParseConfig(o.srv.Listed()); m.State {
	case "leading", "returned":
		m.Lines = migration.LinesAfter(source, ours).String()
	case "elected": // /zookeeper/config is ZooKeeper's
		m.Lines = migration.LinesAfter(source, o.srv.Configured()).String()
	}
}

// serveStep makes a route of a POST below /migration, which may take as long as its client waits.
func (o *Operator) serveStep(do func(*http.Request) (any, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if !hasAdminHeader(w, r) {
			return
		}
		rc := http.NewResponseController(w)
		_ = rc.SetWriteDeadline(time.Time{}) // a switch waits for people
		_ = rc.SetReadDeadline(time.Time{})
		r.Body = io.NopCloser(upload{rc, r.Body})
		switch answer, err := do(r); {
		case errors.Is(err, migration.ErrNotLeader):
			adminhttp.WriteJSON(w, http.StatusMisdirectedRequest, admin.Error{Text: err.Error(), Leader: o.leader()})
		case err != nil:
			sendError(w, http.StatusConflict, err.Error())
		default:
			adminhttp.WriteJSON(w, http.StatusOK, answer)
		}
	}
}

// migrationStep is a POST that changes the source of truth.
func (o *Operator) migrationStep(do func(*http.Request) error) http.HandlerFunc {
	return o.serveStep(func(r *http.Request) (any, error) {
		err := migration.ErrNotLeader // another server's state may be outdated, so it does not check the step either
		if o.srv.IsLeading() {
			err = do(r)
		}
		o.cfg.Log.Info("admin request received", "what", r.URL.RequestURI(), "client", r.RemoteAddr, "error", err)
		return o.Migration(), err
	})
}

// leader is who leads, as package replica counts; 0: nobody does.
func (o *Operator) leader() uint16 {
	if n := o.srv.Account().Leader; n >= 0 {
		return member.Inside(uint64(n))
	}
	return 0
}

// takeOver waits for as long as the request says, at most maxSwitch.
func (o *Operator) takeOver(r *http.Request) error {
	patience := maxSwitch
	if text := r.URL.Query().Get("seconds"); text != "" {
		n, err := strconv.Atoi(text)
		if err != nil || n < 1 || n > int(maxSwitch/time.Second) {
			return errors.New("seconds is not a number from 1 to " + strconv.Itoa(int(maxSwitch/time.Second)))
		}
		patience = time.Duration(n) * time.Second
	}
	gone, err := goneIn(r)
	if err != nil {
		return err
	}
	_, state, _ := o.srv.Migration().Following()
	lines := member.ParseContacts(state.Source)
	for id, l := range lines { // the reconfig has ended their quorum, so those that were stopped earlier count, too
		gone[id] = gone[id] || state.Elected && o.cfg.Network.IsDown(l)
	}
	w := migrate.NewWatch(r.Context(), o.cfg.Network)
	defer w.Close()
	w.Begin(lines, gone)
	return o.srv.Migration().TakeOver(r.Context(), patience, w)
}

// takeOverRest takes over from a ZooKeeper that was alone; what it had not sent is the request's body.
func (o *Operator) takeOverRest(r *http.Request) error {
	return o.srv.Migration().TakeOverRest(r.Body, o.cfg.Network.IsDown)
}

// giveBack gives the say back; to the ZooKeeper heir at once, if the request names one.
func (o *Operator) giveBack(r *http.Request) error {
	text := r.URL.Query().Get("heir")
	if text == "" {
		return o.srv.Migration().GiveBack("", 0)
	}
	heir, err := strconv.ParseUint(text, 10, 8)
	_, source, may := o.srv.Migration().Standby()
	lines, _ := member.ParseConfig(source)
	handed := false
	o.srv.Read(func(t *tree.Tree) { handed = t.Members() != "" })
	if !handed { // they would take no notice
		return errors.New("the cutover did not use a reconfig, so it can't be rolled back by one")
	}
	if l, there := lines[heir]; err != nil || !may || !there || l.Observer {
		return errors.New("heir is not the ID of a former ZooKeeper voter that is now a standby")
	}
	return o.srv.Migration().GiveBack(source, uint8(heir))
}

// maxSwitch is how long a switch may wait for ZooKeeper's servers to be stopped.
const maxSwitch = time.Hour
