package standby

import (
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"testing/synctest"

	"gopherwood/internal/coord/migration/zab"
	"gopherwood/internal/coord/migration/zkdata"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

// zookeeper is a fake learner with a tree of its own. It records what it receives.
type zookeeper struct {
	*zab.Learner
	s     *server
	sid   int64
	epoch int64 // that it has accepted
	votes bool  // it comes as a follower, and not as an observer

	tree   *tree.Tree
	im     *tree.Importer
	nc     net.Conn
	said   []string
	paused chan struct{} // full: it stops reading after the next packet
	ended  error         // why it reads no more
}

func newZooKeeper(s *server, sid int64) *zookeeper {
	return &zookeeper{s: s, sid: sid, tree: tree.New(tree.Options{}), paused: make(chan struct{}, 1)}
}

// pause stops it from reading after the next packet, until resume; it still learns the epoch.
func (z *zookeeper) pause()  { z.paused <- struct{}{} }
func (z *zookeeper) resume() { <-z.paused }

// join connects with its current state, and waits until both sides are idle.
func (z *zookeeper) join() {
	zxid := int64(0)
	if z.im != nil {
		zxid = z.tree.LastZxid()
	}
	z.nc, z.said, z.ended = z.s.connect(fmt.Sprintf("10.0.0.%d:40000", z.sid)), nil, nil
	z.s.Go(func() {
		defer z.nc.Close()
		z.Learner = zab.Join(zab.Options{SID: z.sid, Zxid: zxid, Epoch: z.epoch}, z)
		r := zab.NewReader(z.nc)
		for z.ended == nil {
			z.ended = z.receive(r)
		}
	})
	synctest.Wait()
}

func (z *zookeeper) leave() {
	z.nc.Close()
	synctest.Wait()
}

func (z *zookeeper) receive(r *zab.Reader) error {
	var p zab.Packet
	if err := r.Read(&p); err != nil {
		return err
	}
	if p.Kind != zab.KindLeaderInfo {
		z.paused <- struct{}{}
		<-z.paused
	}
	if p.Kind == zab.KindDiff {
		z.say("diff")
	}
	if err := z.Receive(&p); err != nil || !z.Loads() {
		return err
	}
	z.say("snap")
	z.im = z.tree.Import(p.Zxid)
	if err := zkdata.ReadState(r.Reader, z.im); err != nil {
		return err
	}
	z.Loaded()
	return zab.EndOfState(r.Reader)
}

func (z *zookeeper) say(format string, args ...any) {
	z.said = append(z.said, fmt.Sprintf(format, args...))
}

// want checks what the learner has received since the last call, in order.
func (z *zookeeper) want(said ...string) {
	z.s.t.Helper()
	synctest.Wait()
	if !slices.Equal(z.said, said) {
		z.s.t.Errorf("server %d heard\n\t%s\nwant\n\t%s\n%v", z.sid, strings.Join(z.said, "\n\t"), strings.Join(said, "\n\t"), z.ended)
	}
	z.said = nil
}

// wantSame checks that it has the leader's nodes and sessions.
func (z *zookeeper) wantSame() {
	z.s.t.Helper()
	synctest.Wait()
	ours, theirs := sessions{}, sessions{}
	if z.s.tree.Foreign(ours) != nil || z.tree.Foreign(theirs) != nil || !maps.Equal(ours, theirs) {
		z.s.t.Errorf("server %d has the sessions %v, and the leader %v", z.sid, theirs, ours)
	}
	if z.im == nil || z.im.Sum() != z.s.tree.ForeignSum() || z.tree.LastZxid() != z.s.tree.LastZxid() {
		z.s.t.Errorf("server %d is at 0x%x, the leader at 0x%x, or their nodes differ", z.sid, z.tree.LastZxid(), z.s.tree.LastZxid())
	}
}

// sessions are those of a tree, with their timeouts.
type sessions map[int64]int32

func (s sessions) Session(id int64, ms int32) error { s[id] = ms; return nil }
func (s sessions) Node(*tree.Foreign) error         { return nil }

// ask forwards a client's write.
func (z *zookeeper) ask(session int64, cxid int32, path, data string) {
	b := wire.AppendBuffer(wire.AppendString(nil, path), []byte(data))
	z.Forward(session, cxid, zk.OpSetData, wire.AppendInt32(b, -1), nil)
	synctest.Wait()
}

// open forwards the creation of a session.
func (z *zookeeper) open(session int64) {
	z.Forward(session, 0, zk.OpCreateSession, wire.AppendInt32(nil, 4000), nil)
	synctest.Wait()
}

// sync asks for everything that was written before.
func (z *zookeeper) sync() {
	z.Sync(0)
	synctest.Wait()
}

// revalidate asks whether a session is alive.
func (z *zookeeper) revalidate(session int64) {
	z.Revalidate(session, 4000)
	synctest.Wait()
}

func (z *zookeeper) Send(p *zab.Packet) {
	q := *p
	if z.votes && q.Kind == zab.KindObserverInfo {
		q.Kind = zab.KindFollowerInfo
	}
	_, _ = z.nc.Write(q.Append(nil)) // the reader reports that the connection has ended
}

func (z *zookeeper) Txn(zxid int64, data []byte) error {
	var dec zkdata.TxnDecoder
	var x tree.Txn
	if err := dec.Decode(&x, data); err != nil || x.Zxid != zxid {
		return fmt.Errorf("transaction 0x%x comes as 0x%x: %w", x.Zxid, zxid, err)
	}
	what := x.Type.String()
	if x.Type == zk.OpError {
		what = x.Err.String()
	}
	z.say("%d: %s of %d/%d", uint32(zxid), what, x.Session, x.Cxid)
	return z.im.Apply(&x)
}

func (z *zookeeper) Exact(string) error { return nil }
func (z *zookeeper) Follows()           { z.say("follows") }
func (z *zookeeper) Heard(_ int64, add func(session int64, ms int32)) {
	add(z.sid, 4000)
}
func (z *zookeeper) Revalidated(session int64, alive bool) { z.say("session %d: %t", session, alive) }
func (z *zookeeper) Synced()                               { z.say("synced") }
