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

	"gopherwood/internal/member"
	"gopherwood/internal/migration/zab"
	"gopherwood/internal/migration/zkdata"
	"gopherwood/internal/state/tree"
	"gopherwood/zk"
)

// Ensemble is the server that a Follower is part of.
type Ensemble interface {
	// Leads says whether this server leads and may decide, and in which term.
	Leads() (term uint64, leads bool)
	// Read calls do with the state, which doesn't change meanwhile. do may not wait for anything.
	Read(do func(*tree.Tree))
	// Propose proposes a command's bytes, and waits while there is no room for it. done, if it is not nil, is called when it
	// was applied here, or given up. done may not wait for anything.
	Propose(command []byte, done func(code zk.Code, err error)) error
	// RequestLevel asks the leader once to raise the feature level, which it does if all servers support that level.
	RequestLevel(level int)
	// Heard are the sessions that were heard from since the last call, and their timeouts in ms.
	Heard() iter.Seq2[int64, int32]
	// Go runs f on a goroutine of its own.
	Go(f func())
	// Wait waits until Ring is called for the bell, or until d is over. false: the server is closed.
	Wait(b *Bell, d time.Duration) bool
	// Ring ends a Wait for the bell, this one or the next.
	Ring(b *Bell)
	// Now is the time.
	Now() time.Time
}

// Bell is what one goroutine waits for.
type Bell struct{ C chan struct{} }

// NewBell makes a Bell.
func NewBell() *Bell { return &Bell{C: make(chan struct{}, 1)} }

// Options say whom to follow.
type Options struct {
	// Servers finds the ZooKeeper ensemble's servers, as /zookeeper/config has them. It is asked until a link is there,
	// whenever one is lost, and before a switch. With ErrUncertain there are some, and it is not certain who decides.
	// Nil: they are those that the state has followed before.
	Servers func() (member.Lines, error)
	// Leading is the address of a server of that ensemble that can commit; "" if none can. Nil: nobody looks.
	Leading func() string
	// Dial connects to a server's port for the others (quorum port).
	Dial func(addr string) (net.Conn, error)
	// Number is this server's among its own.
	Number uint64
	Log    *slog.Logger
}

// ErrUncertain is wrapped by the reason why it is not known how many of ZooKeeper's servers decide.
var ErrUncertain = errors.New("ZooKeeper's quorum size cannot be determined")

// Follower is one server's part in following.
type Follower struct {
	o    Options
	e    Ensemble
	bell *Bell

	ballots *Bell // of Vote

	switching atomic.Bool // a switch has begun, and its outcome is not known
	ready     atomic.Bool // ZooKeeper's servers may be stopped for it

	mu sync.Mutex
	// guarded by mu
	link    *link
	account Account

	joinUntil time.Time // when the lease of a join ends; guarded by mu

	// owned by Run
	strikes int   // how often transactions alone did not do, and a whole state was needed
	struck  int64 // the last of those transactions
	unread  error // why one can't be read; nil: a whole state has come since
}

// Account is what a Follower tells people.
type Account struct {
	Leader    string    // "host:port" of ZooKeeper's leader; "": there is no link
	Since     time.Time // of the link
	Follows   bool      // the leader has let it in, and the state is complete
	Zxid      int64     // of the last transaction that ZooKeeper has told of
	Proposed  int64     // of the last one that its leader had proposed when it last said so
	HeardAt   time.Time // when it was last heard
	Txns      int64     // that came since this server started
	Digests   int64     // of which had a digest, which was compared
	Links     int64     // how often there was one
	Snapshots int64     // how often ZooKeeper's whole state was taken over
	Switching bool      // a switch has begun, and its outcome is not known
	Ready     bool      // ZooKeeper's servers may be stopped for it
	Problem   string    // why there is no link, or why it is of no use; "" if all is well
	Stale     string    // why the ZooKeeper that leads is not followed (ErrStale); "": it is, or none leads
	StaleAt   time.Time // when the attempt began that has shown it
	Votes     bool      // this server takes part in deciding at ZooKeeper, to take over
	Handover  int64     // the epoch of the leader that this server has last seen hand over; 0: none
}

// New is the Follower of a server.
func New(o Options, e Ensemble) *Follower {
	if o.Log == nil {
		o.Log = slog.Default()
	}
	return &Follower{o: o, e: e, bell: NewBell(), ballots: NewBell()}
}

// Account is how it goes.
func (f *Follower) Account() Account {
	f.mu.Lock()
	defer f.mu.Unlock()
	a := f.account
	a.Switching, a.Ready = f.switching.Load(), f.ready.Load()
	return a
}

// note changes the Account.
func (f *Follower) note(do func(*Account)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	do(&f.account)
}

// Asked says that clients have asked for something, or that the leader has changed. It does not wait.
func (f *Follower) Asked() {
	f.mu.Lock()
	l := f.link
	f.mu.Unlock()
	if l != nil {
		f.e.Ring(l.bell)
	} else {
		f.e.Ring(f.bell)
	}
}

// Run follows while this server leads and ZooKeeper has the say, until the server is closed.
func (f *Follower) Run() {
	retry := retryLeast
	var notBefore time.Time // it may be woken at any time
	for wait := idle; f.e.Wait(f.bell, wait); {
		wait = idle
		term, leads := f.e.Leads()
		stand := f.stand()
		switch {
		case stand.decided:
			f.note(func(a *Account) { // until ZooKeeper has the say again
				*a = Account{Txns: a.Txns, Digests: a.Digests, Links: a.Links, Snapshots: a.Snapshots}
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
			f.note(func(a *Account) { a.Problem, a.Stale = "", "" })
			continue
		}
		if f.e.Now().Sub(began) > retryMost {
			retry = retryLeast
		}
		stale := ""
		if errors.Is(err, ErrStale) {
			stale = err.Error()
		} else if stand.follows.Pending { // clients wait for ZooKeeper to start
			retry = retryLeast
		}
		wait, retry = retry, min(2*retry, retryMost)
		notBefore = f.e.Now().Add(wait)
		f.note(func(a *Account) { a.Problem, a.Stale, a.StaleAt = err.Error(), stale, began })
		f.o.Log.Warn("lost the link to ZooKeeper; retrying", "error", err, "after", wait)
	}
}

// stand is where the state is when a link begins.
type stand struct {
	ready   bool // all servers know what following is
	decided bool // the ensemble has the say itself, and keeps it
	follows tree.Following
	zxid    int64 // 0: a new state is needed
	marker  int64 // of the last rollback; 0: none
}

func (f *Follower) stand() (s stand) {
	f.e.Read(func(t *tree.Tree) {
		s.ready = t.Level() >= tree.LevelFollow
		var follows bool
		if s.follows, follows = t.Following(); !follows {
			s.decided = t.LastZxid() != 0
			return
		}
		s.marker = tree.RollbackMarker(t)
		if s.follows.Elected {
			s.ready = false // there is nobody to be followed any more
		}
		if s.follows.Wrong == 0 {
			s.zxid = t.LastZxid()
		}
	})
	return s
}

// errOutdated ends an attempt that has outlasted its rollback. It would judge ZooKeeper's data by the wrong marker.
var errOutdated = errors.New("a rollback was undone or begun while connecting")

func (f *Follower) isOutdated(s stand) bool {
	now := f.stand()
	return now.decided || now.marker != s.marker
}

// strike notes that a transaction could not be taken over.
func (f *Follower) strike(zxid int64) {
	if zxid != f.struck {
		f.strikes, f.struck = f.strikes+1, zxid
	}
}

// errNotZooKeepers is what a digest has shown.
var errNotZooKeepers = errors.New("digest mismatch with ZooKeeper")

// errNobody is that no server leads, or none that can be reached.
var errNobody = errors.New("no ZooKeeper server accepts a connection as the leader")

// follow finds ZooKeeper's leader and stays with it for as long as it leads.
func (f *Follower) follow(term uint64, s stand) error {
	if s.follows.Wrong != 0 {
		f.strike(s.follows.Wrong)
	}
	if f.unread != nil {
		s.zxid = 0
	}
	if f.strikes > maxStrikes {
		why := cmp.Or(f.unread, errNotZooKeepers)
		return fmt.Errorf("transaction 0x%x could not be applied, nor could %d before it (%w): investigate, then start this server again", f.struck, maxStrikes, why)
	}
	lines, err := f.servers()
	if errors.Is(err, ErrUncertain) {
		err = nil // to follow, some suffice
	}
	if known := member.ParseContacts(s.follows.Source); err != nil && len(known) > 0 {
		lines, err = known, nil
	}
	if err != nil {
		return err
	}
	why := []error{errNobody}
	for _, id := range lines.IDs() {
		line := lines[id]
		if line.Observer {
			continue
		}
		nc, err := f.o.Dial(line.PeerAddr())
		if err != nil {
			why = append(why, fmt.Errorf("server %d: %w", id, err))
			continue // only the leader has its port open
		}
		if f.isOutdated(s) {
			_ = nc.Close() // nothing was sent
			return errOutdated
		}
		l := newLink(f, nc, term, s, line, lines)
		if err = s.explain(l.run()); errors.Is(err, ErrStale) && f.isOutdated(s) {
			err = errOutdated
		}
		f.note(func(a *Account) { a.Leader, a.Follows, a.Since = "", false, time.Time{} })
		if errors.Is(err, ErrStale) {
			f.unread = nil // another leader may have a DIFF
			return err
		}
		if l.joined {
			if _, unread := errors.AsType[*zkdata.CorruptError](err); unread || errors.Is(err, zab.ErrStartOver) {
				f.unread = err
				f.strike(max(l.lastZxid(), s.zxid) + 1)
			} else {
				f.unread = nil
			}
			return err
		}
		why = append(why, fmt.Errorf("server %d: %w", id, err))
	}
	return errors.Join(why...)
}

// linked and unlink say whom Asked wakes.
func (f *Follower) linked(l *link) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.link = l
	f.account.Leader, f.account.Since, f.account.Links = l.line.PeerAddr(), f.e.Now(), f.account.Links+1
}

func (f *Follower) unlink(l *link) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.link == l {
		f.link = nil
	}
}
