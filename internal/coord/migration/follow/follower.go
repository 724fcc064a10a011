package follow

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"gopherwood/internal/coord/migration/zab"
	"gopherwood/internal/coord/migration/zkdata"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/platform/member"
	"gopherwood/zk"
)

// Ensemble is the server that a Follower is part of.
type Ensemble interface {
	// Leads reports whether this server is the active leader, and in which term.
	Leads() (term uint64, leads bool)
	// Read calls do with the state, which doesn't change meanwhile. do must not block.
	Read(do func(*tree.Tree))
	// Propose proposes an encoded command, and blocks under back-pressure. done, if not nil, is called when the command
	// was applied here or abandoned. done must not block.
	Propose(command []byte, done func(code zk.Code, err error)) error
	// Heard returns the sessions that were active since the last call, with their timeouts in ms.
	Heard() iter.Seq2[int64, int32]
	// Go runs f on a goroutine of its own.
	Go(f func())
	// Wait blocks until Notify is called for b, or d has passed. It returns false if the server is closed.
	Wait(b Signal, d time.Duration) bool
	// Notify ends the current or the next Wait for b.
	Notify(b Signal)
	// Now returns the current time.
	Now() time.Time
}

// Signal wakes one waiting goroutine.
type Signal = chan struct{}

// NewSignal returns a Signal.
func NewSignal() Signal { return make(Signal, 1) }

// Options configures a Follower.
type Options struct {
	// Servers returns ZooKeeper's servers, as in /zookeeper/config. It is called before each attempt to connect, and
	// before a cutover. With ErrUncertain it returns some servers, but the quorum is unknown. If nil, the servers
	// recorded in the state are used.
	Servers func() (member.Lines, error)
	// Leading returns the address of a ZooKeeper server that can commit; "" if none can. Nil disables the check.
	Leading func() string
	// Dial connects to a server's quorum port.
	Dial func(addr string) (net.Conn, error)
	// Number is this server's ID in its own ensemble.
	Number uint64
	Log    *slog.Logger
}

// ErrUncertain is wrapped by errors that explain why ZooKeeper's quorum size is unknown.
var ErrUncertain = errors.New("ZooKeeper's quorum size cannot be determined")

// Follower is one server's part in following.
type Follower struct {
	o      Options
	e      Ensemble
	signal Signal

	switching atomic.Bool  // a cutover has begun, and its outcome is not known
	ready     atomic.Bool  // ZooKeeper's servers may be stopped for it
	handover  atomic.Int64 // see HandoverEpoch

	link atomic.Pointer[link] // once its peer has answered as the leader

	mu     sync.Mutex
	status Status // guarded by mu

	joinUntil time.Time // when the lease of a join ends; guarded by mu

	// owned by Run
	resyncs    int   // how many transactions have forced a resync from a snapshot
	resyncZxid int64 // the last of those transactions
	resyncErr  error // why one could not be applied; nil: a snapshot has been loaded since

	handed   int64     // the last rollback's reconfig; owned by Run
	handedAt time.Time // when it was first seen
}

// Status reports a Follower's state to operators.
type Status struct {
	Leader    string    // "host:port" of ZooKeeper's leader; "": there is no link
	Follows   bool      // UPTODATE has arrived, and the state is complete
	Proposed  int64     // of the leader's last proposal, as of its last ping
	HeardAt   time.Time // when the leader was last heard from
	NextPing  time.Time // when its next ping is expected; zero before the second one
	Txns      int64     // received since this server started
	Digests   int64     // how many of them had a digest, which was compared
	Links     int64     // how many links were established
	Snapshots int64     // how many snapshots (SNAP) were received
	Switching bool      // a cutover has begun, and its outcome is not known
	Ready     bool      // ZooKeeper's servers may be stopped for it
	Problem   string    // why there is no usable link; "" if healthy
	Stale     string    // why the ZooKeeper that leads is not followed (ErrStale); "": it is, or none leads
	StaleAt   time.Time // when the attempt that found this began
	Votes     bool      // this server votes in the ZooKeeper ensemble, for a cutover
}

// New returns the Follower of a server.
func New(o Options, e Ensemble) *Follower {
	o.Log = cmp.Or(o.Log, slog.Default())
	return &Follower{o: o, e: e, signal: NewSignal()}
}

// Status returns the current status.
func (f *Follower) Status() Status {
	f.mu.Lock()
	defer f.mu.Unlock()
	a := f.status
	a.Switching, a.Ready = f.switching.Load(), f.ready.Load()
	return a
}

// HandoverEpoch returns the epoch of the leader that this server has last seen hand over; 0 if it has seen none.
func (f *Follower) HandoverEpoch() int64 { return f.handover.Load() }

// updateStatus calls do with the status locked.
func (f *Follower) updateStatus(do func(*Status)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	do(&f.status)
}

// Wake signals that there are new client requests, or that the leader has changed. It does not block.
func (f *Follower) Wake() {
	if l := f.link.Load(); l != nil {
		f.e.Notify(l.signal)
	} else {
		f.e.Notify(f.signal)
	}
}

// Run follows while this server leads and ZooKeeper is the source of truth, until the server is closed.
func (f *Follower) Run() {
	retry := minRetry
	var notBefore time.Time // it may be woken at any time
	for wait := idle; f.e.Wait(f.signal, wait); {
		wait = idle
		term, leads := f.e.Leads()
		stand := f.position()
		switch {
		case stand.authoritative:
			f.updateStatus(func(a *Status) { // until ZooKeeper is the source of truth again
				*a = Status{Txns: a.Txns, Digests: a.Digests, Links: a.Links, Snapshots: a.Snapshots}
			})
			continue
		case !leads || !stand.ready:
			continue
		case f.e.Now().Before(notBefore):
			wait = notBefore.Sub(f.e.Now())
			continue
		}
		began := f.e.Now()
		err := f.follow(term, stand)
		if _, leads := f.e.Leads(); !leads || err == nil {
			f.updateStatus(func(a *Status) { a.Problem, a.Stale = "", "" })
			continue
		}
		if f.e.Now().Sub(began) > maxRetry {
			retry = minRetry
		}
		stale := ""
		if errors.Is(err, ErrStale) {
			stale = err.Error()
		} else if stand.follows.Pending { // clients wait for ZooKeeper to start
			retry = minRetry
		}
		wait, retry = retry, min(2*retry, maxRetry)
		if stale == "" && f.awaitsHeir(&stand.follows) {
			wait = max(wait-f.e.Now().Sub(began), time.Millisecond)
		}
		notBefore = f.e.Now().Add(wait)
		f.updateStatus(func(a *Status) { a.Problem, a.Stale, a.StaleAt = err.Error(), stale, began })
		f.o.Log.Warn("lost the link to ZooKeeper; retrying", "error", err, "after", wait)
	}
}

// position describes the replicated state when a link begins.
type position struct {
	ready         bool // a link may begin
	authoritative bool // this ensemble is the source of truth
	follows       tree.Following
	zxid          int64 // 0: a snapshot is needed
	marker        int64 // of the last rollback; 0: none
}

// awaitsHeir reports whether a rollback by reconfig has begun recently, and ZooKeeper has no leader yet.
func (f *Follower) awaitsHeir(s *tree.Following) bool {
	if s.Handed != f.handed {
		f.handed, f.handedAt = s.Handed, f.e.Now()
	}
	return s.Pending && !s.Returned && f.e.Now().Sub(f.handedAt) < heirWait
}

func (f *Follower) position() (s position) {
	f.e.Read(func(t *tree.Tree) {
		s.ready = !tree.BelowBaseLevel(t)
		var follows bool
		if s.follows, follows = t.Following(); !follows {
			s.authoritative = t.LastZxid() != 0
			return
		}
		s.marker = tree.RollbackMarker(t)
		if s.follows.Elected {
			s.ready = false // ZooKeeper has no leader left to follow
		}
		if s.follows.Wrong == 0 {
			s.zxid = t.LastZxid()
		}
	})
	return s
}

// errOutdated ends an attempt that has outlasted its rollback. It would judge ZooKeeper's data by the wrong marker.
var errOutdated = errors.New("the source of truth changed while connecting")

func (f *Follower) isOutdated(s position) bool {
	now := f.position()
	return now.authoritative || now.marker != s.marker
}

// countResync records that a transaction could not be applied.
func (f *Follower) countResync(zxid int64) {
	if zxid != f.resyncZxid {
		f.resyncs, f.resyncZxid = f.resyncs+1, zxid
	}
}

// errDigestMismatch means that the tree differs from ZooKeeper's.
var errDigestMismatch = errors.New("digest mismatch with ZooKeeper")

// errNoLeader means that ZooKeeper has no leader, or none that is reachable.
var errNoLeader = errors.New("no ZooKeeper server accepts a connection as the leader")

// follow finds ZooKeeper's leader and stays with it for as long as it leads.
func (f *Follower) follow(term uint64, s position) error {
	if s.follows.Wrong != 0 {
		f.countResync(s.follows.Wrong)
	}
	if f.resyncErr != nil {
		s.zxid = 0
	}
	if f.resyncs > maxResyncs {
		why := cmp.Or(f.resyncErr, errDigestMismatch)
		return fmt.Errorf("transaction 0x%x could not be applied, nor could %d before it (%w): investigate, then start this server again", f.resyncZxid, maxResyncs, why)
	}
	lines, err := f.candidates(&s)
	if err != nil {
		return err
	}
	why := []error{errNoLeader}
	for _, line := range lines.Voters() {
		began := f.e.Now()
		nc, err := f.o.Dial(line.PeerAddr())
		if err != nil {
			why = append(why, fmt.Errorf("server %d: %w", line.ID, err))
			continue // only the leader has its port open
		}
		if f.isOutdated(s) {
			_ = nc.Close() // nothing was sent
			return errOutdated
		}
		l := newLink(f, nc, term, s, line, lines)
		if f.awaitsHeir(&s.follows) {
			l.timeout = min(heirTimeout+heirTrips*f.e.Now().Sub(began), joinTimeout)
		}
		if err = s.explain(l.run()); errors.Is(err, ErrStale) && f.isOutdated(s) {
			err = errOutdated
		}
		f.updateStatus(func(a *Status) { a.Leader, a.Follows = "", false })
		if errors.Is(err, ErrStale) {
			f.resyncErr = nil // another leader may have a DIFF
			return err
		}
		if l.joined {
			if _, unread := errors.AsType[*zkdata.CorruptError](err); unread || errors.Is(err, zab.ErrTrunc) {
				f.resyncErr = err
				f.countResync(max(l.lastZxid(), s.zxid) + 1)
			} else {
				f.resyncErr = nil
			}
			return err
		}
		why = append(why, fmt.Errorf("server %d: %w", line.ID, err))
	}
	return errors.Join(why...)
}

// candidates returns the servers among which ZooKeeper's leader is.
func (f *Follower) candidates(s *position) (member.Lines, error) {
	known := member.ParseContacts(s.follows.Source)
	// A query needs a session, and so a commit. That waits for the new leader in a rollback. In a cutover it can wait for the
	// reconfig, which our voters acknowledge only after this link has delivered the transactions before it.
	if len(known) > 0 && (f.awaitsHeir(&s.follows) || s.follows.Joining) {
		return known, nil
	}
	lines, err := f.servers()
	switch {
	case err == nil, errors.Is(err, ErrUncertain): // following does not need the full list
		return lines, nil
	case len(known) > 0:
		return known, nil
	}
	return nil, err
}
