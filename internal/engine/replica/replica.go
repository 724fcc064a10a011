package replica

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gopherwood/internal/engine/datadir"
	"gopherwood/internal/engine/fsm"
	"gopherwood/internal/engine/meter"
	"gopherwood/internal/engine/node"
	"gopherwood/internal/engine/peer"
	"gopherwood/internal/engine/raftlog"
	"gopherwood/internal/platform/certs"
	"gopherwood/internal/platform/member"
)

// Replica is one member at work. Its methods may be called from any goroutine unless they say otherwise.
type Replica struct {
	// Constant after Start.
	cfg      Config
	log      *slog.Logger
	machine  *machine
	applier  *applier        // nil without AsyncApply
	database *database       // nil unless the state machine is Durable
	certs    *certs.Source   // that the replica opened; nil: none
	ctx      context.Context // ends when the replica stops
	cancel   context.CancelCauseFunc
	tasks    sync.WaitGroup // every goroutine
	callers  sync.WaitGroup // those besides the loop that call the state machine: the applier, and a restore
	stopOnce sync.Once      // all callers of Close wait for the first

	proposals proposals
	inbox     inbox
	echo      echo
	exporter  exporter
	files     vitalFiles
	writer    logWriter
	info      atomic.Pointer[peer.Probe] // what this member answers to a probe
	called    atomic.Pointer[string]     // this member's address in the others' lists; nil: not heard
	origin    atomic.Uint64              // dir.ID.Origin, for everybody
	forming   forming
	published published
	viewEpoch atomic.Uint64 // a view's writer gives up when it changes
	progress  meter.ProgressTracker
	freshness freshness
	logTime   logTime
	meters    meter.Recorders
	terms     terms
	fencing   fencing
	refusals  refusals
	lineage   datadir.LineageTracker
	calm      atomic.Bool                   // node.Calm, for the writer of a snapshot
	givesWay  atomic.Bool                   // see GivesWay
	roles     atomic.Pointer[[]peer.Member] // the members, for isObserver

	dir       *datadir.Dir    // the loop's, but for what its type allows others
	transport *peer.Transport // constant once open has returned; nil when alone

	// Owned by the loop goroutine.
	node      *node.Node
	tick      uint64
	up        map[member.ID]bool // whose messages arrive; told to the node when there is one
	early     []Waiter           // barriers from before there was a node
	calls     []call             // taken from the inbox and not run yet; some are left when the state machine panics
	book      book
	lists     lists
	listening string // port for members
	timing    meter.StageTimer
	following meter.FollowerTracker
	hold      hold
	diskWatch diskWatch
	linkTests linkTests
	shapedIn  uint64 // term of the last Reconfigure; 0: there was none. See reform
	// leaderTick is the last tick at which a leader was known, as far as askToJoin has looked.
	leaderTick uint64
	warnedTick uint64 // of the last warnOfNoQuorum since
}

// Start opens the data directory and starts the member.
func Start(cfg Config, state StateMachine) (*Replica, error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	sm := fsm.Describe(state)
	if sm == nil {
		return nil, errors.New("replica: a state machine is required")
	}
	if err := sm.CheckNearlyDurable(cfg.Logger); err != nil {
		return nil, err
	}
	r := &Replica{cfg: cfg, log: cfg.Logger, up: make(map[member.ID]bool)}
	r.machine, r.book.strangers = &machine{sm: *sm, r: r}, make(map[uint16]string)
	if r.machine.sm.Durable != nil {
		r.cfg.AsyncApply, r.database = true, &database{r: r}
	}
	if r.cfg.AsyncApply {
		r.applier = &applier{r: r, jobs: make(chan *node.Job, 1), exporter: &r.exporter}
	}
	r.dir = datadir.New(datadir.Config{
		FS: cfg.FS, Path: cfg.Dir, LogDir: cfg.LogDir, Server: cfg.ServerID, Name: cfg.Name, Logger: cfg.Logger,
		Alone: cfg.alone(), Joinable: cfg.Joinable && len(cfg.Peers) == 1,
		Machine: sm.Name, Durable: sm.Durable != nil, Interfaces: sm.Interfaces(),
		LogOptions: raftlog.Options{
			NoDirect: cfg.BufferedLog, RetainSnapshots: cfg.RetainSnapshots, SegmentBytes: segmentBytesFor(cfg.SnapshotBytes),
		},
	})
	r.exporter.r, r.files.dir, r.forming.dir = r, r.dir, r.dir
	r.hold = hold{cfg: &r.cfg, refusals: &r.refusals, up: r.up}
	r.fencing = fencing{
		cfg: &r.cfg, dir: r.dir, lineage: &r.lineage, refusals: &r.refusals, info: &r.info, forming: &r.forming,
		fatal: r.fatal,
	}
	r.terms.ch, r.terms.watchdog = make(chan *Term, 1), time.AfterFunc(time.Hour, r.terms.expire)
	r.terms.watchdog.Stop() // until the first term
	r.ctx, r.cancel = context.WithCancelCause(context.Background())
	r.terms.ctx, r.published.base = r.ctx, time.Now()
	r.freshness.next.Store(&syncRound{done: make(chan struct{})})
	r.inbox.init()
	r.writer.init()
	if cfg.Observer != nil {
		r.timing.Init()
		r.following.Init(cfg.Observer)
	}
	if err := r.open(); err != nil {
		r.cancel(err)
		return nil, errors.Join(err, r.abandon())
	}
	unread := r.dir.ID.Formed()
	r.tasks.Go(func() { r.lineage.WatchSetAside(r.ctx, unread) })
	r.tasks.Go(r.run)
	r.tasks.Go(func() { // nobody is to wait for a stopped replica whose state machine is still in a long call
		<-r.ctx.Done()
		r.proposals.close()
		r.terms.close(context.Cause(r.ctx))
	})
	r.tasks.Go(r.watchApply)
	return r, nil
}

// stopping reports whether the replica has stopped or is about to.
func (r *Replica) stopping() bool { return r.ctx.Err() != nil }

// abandon gives back what open had taken before it failed.
func (r *Replica) abandon() error {
	if r.certs != nil {
		r.certs.Close()
	}
	err := r.dir.CloseLog()
	if r.cfg.Listener != nil {
		err = errors.Join(err, ignoreClosed(r.cfg.Listener.Close()))
	}
	return errors.Join(err, r.dir.Unlock())
}

func ignoreClosed(err error) error {
	if errors.Is(err, net.ErrClosed) {
		return nil
	}
	return err
}

// open takes the directory, finds out who this server is, and lets its peers find it.
func (r *Replica) open() error {
	err := r.dir.Lock(fmt.Sprintf("server %d, process %d", member.Number(r.cfg.ServerID), os.Getpid()))
	if err == nil && r.database != nil {
		err = r.database.open()
	}
	if err == nil {
		err = r.dir.Identify(r.cfg.voters())
	}
	if err == nil {
		r.origin.Store(uint64(r.dir.ID.Origin))
		err = r.dir.Open()
	}
	if err == nil && r.database != nil {
		if err = r.dir.CompareDatabase(r.database.mark); err == nil {
			err = r.dir.Check()
		}
	}
	if err == nil {
		err = r.lists.open(r)
	}
	if err != nil {
		return err
	}
	r.lineage.Open(r.dir, r.cfg.Peers, func() {
		r.call(func() {
			r.lineage.Stage()
			r.lists.save()
		}, nil)
	})
	found := &r.dir.Findings
	found.SetAsidePath, found.Evidence = r.lineage.SetAside(), r.cfg.Evidence
	found.SetAside, found.Imported = found.SetAsidePath != "" || found.Evidence != nil, r.hold.needed(r.dir)
	if r.dir.ID.IsSoleFirst() && found.Marker == 0 && len(r.cfg.Peers) > 1 && !r.dir.Local.Checked {
		found.Peers = datadir.PeersUnchecked
	}
	if err := r.dir.Check(); err != nil {
		return err
	}
	if r.cfg.alone() {
		if r.cfg.Listener != nil {
			return ignoreClosed(r.cfg.Listener.Close()) // nobody is expected
		}
		return nil
	}
	hadData := !r.dir.ID.Formed() && (found.SetAside || r.database.hasState()) // then it helps to form no empty ensemble
	r.info.Store(&peer.Probe{Established: hadData, ClusterID: r.dir.ID.ClusterID, RaftID: r.dir.ID.RaftID, Members: r.introduction()})
	r.fencing.open()
	var protect *peer.TLS
	if protect, r.certs, err = r.cfg.openTLS(); err != nil {
		return err
	}
	r.transport, err = peer.New(peer.Config{
		ServerID: r.cfg.ServerID, RaftID: r.dir.ID.RaftID, ClusterID: r.dir.ID.ClusterID, Service: r.cfg.service(),
		Handler: (*peerHandler)(r), Listen: r.cfg.Listen, Listener: r.cfg.Listener, Logger: r.log,
		TLS: protect, Login: r.cfg.Login, Strangers: r.cfg.Strangers, StrangerTimeout: r.cfg.StrangerTimeout, Dial: r.cfg.Dial, Foreign: r.fencing.refuse, Dialled: r.dialled,
		Lineage: r.lineage.Offer, Offered: r.lineage.NoteOffer, LastIPs: lastIPs(r.dir),
		Instance: r.instance(), Listed: r.cfg.Peers, IsObserver: r.isObserver,
		Receiving:        func(from member.ID) { r.callNode(func(n *node.Node) { n.Receiving(from) }) },
		HandshakeTimeout: max(r.cfg.SyncLimit, minPeerTimeout), WriteTimeout: 2 * max(r.cfg.SyncLimit, minPeerTimeout),
	})
	if err != nil {
		return fmt.Errorf("replica: listen for members: %w", err)
	}
	r.listening = portOf(r.cfg.Listen)
	r.dialPeers()
	return nil
}

// run is the loop goroutine: find the ensemble, then step the node until told to stop.
func (r *Replica) run() {
	r.machine.supervise(func() {
		if err := r.work(); err != nil && r.ctx.Err() == nil {
			r.fatal(err)
		}
	})
	r.callers.Wait()
	if e := (*fsm.Error)(nil); errors.As(context.Cause(r.ctx), &e) && e.Panic != nil {
		r.machine.broken = true // perhaps in Restore; whoever waits is told without it
	}
	defer r.shut() // also after runtime.Goexit
	if r.node != nil {
		if err := r.stopNode(); err != nil {
			r.log.Error("the state machine has panicked while this server was stopping", "error", err)
			r.node.Stop() // without the state machine
		}
	}
}

// stopNode fails the waiters, inside a batch.
func (r *Replica) stopNode() (err error) {
	defer r.machine.guard(&err)
	r.node.Stop()
	return nil
}

// work is run without its end. It also ends when the state machine panics.
func (r *Replica) work() (err error) {
	if !r.cfg.AsyncApply {
		defer r.machine.guard(&err)
	}
	v, err := r.awaitAdmission()
	if err != nil {
		return err
	}
	if err := r.start(v); err != nil {
		return err
	}
	r.loop()
	return nil
}

// awaitAdmission follows the verdicts on the directory until it may have a node.
func (r *Replica) awaitAdmission() (datadir.Verdict, error) {
	for {
		v, err := r.dir.Decide()
		switch {
		case err != nil:
		case v.Action == datadir.Bootstrap:
			err = r.formAlone()
		case v.Action == datadir.Rejoin:
			err = r.admit(func() error { return r.dir.Rejoin(v.Reason) })
		case v.Reason == datadir.NoEnsemble:
			err = r.form()
		case v.Reason == datadir.NobodyToRejoin, v.Reason == datadir.UnconfirmedStale:
			err = r.awaitRejoin()
		case v.Reason == datadir.FirstStart:
			err = r.fencing.checkFirstStart(r.ctx, r.transport)
		default:
			return v, nil
		}
		if err != nil {
			return v, err
		}
	}
}

// start makes the node out of the log.
func (r *Replica) start(v datadir.Verdict) error {
	cfg := r.nodeConfig()
	r.machine.applying.ensemble.Store(cfg.Ensemble)
	cfg.Hold = v.Action != datadir.Serve
	state, err := r.load(&cfg)
	if err != nil {
		return err
	}
	for {
		cfg.Origin = r.dir.ID.Origin
		r.node, err = node.New(cfg, r.dir.Log, state, r.machine.core(), (*host)(r))
		var older *node.OriginError
		if !errors.As(err, &older) {
			break
		}
		r.dir.ID.Origin = older.Known + 1
		r.origin.Store(uint64(r.dir.ID.Origin))
		if err := r.dir.Save(); err != nil {
			return err
		}
	}
	if err != nil {
		return err
	}
	for _, id := range slices.Sorted(maps.Keys(r.up)) {
		r.node.PeerUp(id)
	}
	for _, w := range r.early {
		r.readIndex(w)
	}
	r.early = nil
	r.node.TellMembers()
	if index := r.dir.Log.SnapshotIndex(); cfg.Loading && index > node.BootstrapIndex {
		r.restore(index, func(_ *node.State, bytes int64) { r.loaded(bytes) })
	} else {
		r.loaded(0)
	}
	if r.applier != nil {
		r.callers.Go(func() { r.machine.supervise(r.applier.run) })
	}
	r.tasks.Go(r.writeLog)
	r.tasks.Go(r.prepareLog)
	r.wakeLoop() // there may be a log to apply
	return nil
}

// loaded is called when the state machine has the state that the node begins with.
func (r *Replica) loaded(bytes int64) {
	if last, _ := r.dir.Log.LastIndex(); last > 0 { // otherwise it is still to be let in
		r.beginReplay(last)
	}
	r.published.loading.Store(false)
	if r.database == nil {
		r.node.Loaded(bytes)
	}
}

func (r *Replica) nodeConfig() node.Config {
	cfg := node.Config{
		RaftID: r.dir.ID.RaftID, Ensemble: r.dir.ID.ClusterID, SnapshotBytes: r.cfg.SnapshotBytes, Logger: r.log,
		ApplyTimeoutTicks: r.cfg.applyTimeoutTicks(), Interrupted: r.stopping, Priority: r.cfg.Priority,
		InflightBytes: r.cfg.Memory.Buffer(), Application: node.Application{Version: r.cfg.Version, Name: r.cfg.Name},
		ReadLeases: r.cfg.ReadLease, BatchAppends: r.cfg.BatchAppends, MayIdle: r.cfg.MayIdle,
		SnapshotLost: func() bool { return r.files.snapshotLost.Swap(false) },
	}
	r.cfg.timers(&cfg)
	if r.applier != nil {
		cfg.Applier = r.applier
	}
	if r.database != nil {
		cfg.Durable, cfg.Background = r.machine, r.cfg.Background != nil
	}
	return cfg
}

// load returns the state that the node begins with, and completes cfg. Only a database is loaded before the node runs.
func (r *Replica) load(cfg *node.Config) (state *node.State, err error) {
	index := r.dir.Log.SnapshotIndex()
	s := Status{Status: node.Status{Role: "loading", Origin: r.dir.ID.Origin, SnapshotIndex: index}}
	r.describeDirectory(&s)
	r.published.store(s)
	r.published.loading.Store(true)
	cfg.Loading = r.database == nil
	if r.database != nil {
		cfg.Resume, state, err = r.database.load(index)
	} else if state, err = datadir.NewestState(r.dir.Log); err != nil {
		err = fmt.Errorf("replica: load snapshot %d: %w", index, err)
	}
	return state, err
}

// fatal stops the replica because it can't go on.
func (r *Replica) fatal(err error) {
	r.log.Error("fatal error; this server is stopping", "server", member.Number(r.cfg.ServerID), "error", err)
	r.cancel(err)
	r.wakeLoop()
}

// shut ends what the loop goroutine started, when it is over.
func (r *Replica) shut() {
	p := &r.proposals
	p.close()
	p.mu.Lock()
	var left []node.Waiter
	for _, c := range append(p.full, p.open) {
		if c != nil {
			left = append(left, c.Waiters...)
		}
	}
	for _, b := range p.passes {
		left = append(left, b.w)
	}
	p.full, p.open, p.passes = nil, nil, nil
	p.mu.Unlock()
	for _, w := range left {
		if w != nil {
			w.Done(nil, ErrClosed)
		}
	}
	for _, w := range r.early {
		w.Done(nil, ErrClosed)
	}
	for _, c := range r.calls {
		if c.refused != nil {
			c.refused()
		}
	}
	r.inbox.close()
	r.writer.close()
}

// Done is closed when the replica has stopped, by Close or because it can't go on; Err says which.
func (r *Replica) Done() <-chan struct{} { return r.ctx.Done() }

// Err is why the replica stopped: nil while it runs, ErrClosed after Close.
func (r *Replica) Err() error { return context.Cause(r.ctx) }

// Close stops the replica at once and returns when all is quiet.
func (r *Replica) Close() error {
	r.cancel(ErrClosed)
	r.stopOnce.Do(func() {
		if r.transport != nil {
			r.inbox.close() // so that no delivery waits
			if err := r.transport.Close(); err != nil {
				r.log.Warn("failed to close the peer connections cleanly", "error", err)
			}
		}
		r.tasks.Wait()
		if r.node != nil && !r.machine.broken {
			r.node.CloseViews()
		}
		if r.certs != nil {
			r.certs.Close()
		}
		if err := r.dir.CloseLog(); err != nil {
			r.log.Warn("failed to close the Raft log cleanly", "error", err)
		}
		if err := r.dir.Unlock(); err != nil {
			r.log.Warn("failed to release the data directory lock", "error", err)
		}
	})
	return nil
}

// Origin is the id of this server's origin stream: the Command.Origin of its own commands.
func (r *Replica) Origin() uint64 { return r.origin.Load() }
