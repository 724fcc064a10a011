package migrate

import (
	"bufio"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"gopherwood/client"
	"gopherwood/e2e/internal/ensemble"
	"gopherwood/internal/coord/migration/zab"
	"gopherwood/internal/coord/migration/zkdata"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

// keeper leads stock ZooKeepers that observe it. It does what the test needs: sessions, and nodes that are made.
type keeper struct {
	t      *testing.T
	server *ensemble.Server // in whose place it is
	config string

	mu sync.Mutex
	// guarded by mu
	tree     *tree.Tree
	im       *tree.Importer
	sessions map[int64]bool
	pupils   []*pupil
	closed   bool
}

// pupil is a ZooKeeper that observes.
type pupil struct {
	k       *keeper
	nc      net.Conn
	sid     int64
	serving bool
	out     *bufio.Writer
}

// keeperEpoch is above all that the servers have seen.
const keeperEpoch = 7

func startKeeper(t *testing.T, e *ensemble.Ensemble) *keeper {
	t.Helper()
	k := &keeper{t: t, server: e.Servers[0], tree: tree.New(tree.Options{}), sessions: map[int64]bool{}}
	k.im = k.tree.Import(keeperEpoch << 32)
	for _, path := range []string{"/zookeeper", "/zookeeper/quota", "/zookeeper/config"} {
		if err := k.im.Node(&tree.Foreign{Path: path, Data: []byte{}, ACL: zk.OpenACL()}); err != nil {
			t.Fatal(err)
		}
	}
	for _, s := range e.Servers {
		role := "observer"
		if s == k.server {
			role = "participant"
		}
		k.config += fmt.Sprintf("server.%d=%s\n", s.ID, s.Line(role))
	}
	k.config += "version=0"
	k.listen(k.server.ElectionPort, k.elect)
	k.listen(k.server.PeerPort, k.lead)
	done := make(chan struct{})
	go func() {
		for range time.Tick(200 * time.Millisecond) {
			if !k.ping() {
				close(done)
				return
			}
		}
	}()
	t.Cleanup(func() {
		k.mu.Lock()
		k.closed = true
		for _, p := range k.pupils {
			_ = p.nc.Close() // its reader says what is wrong
		}
		k.mu.Unlock()
		<-done
	})
	return k
}

// listen has serve take the connections to a port.
func (k *keeper) listen(port int, serve func(net.Conn) error) {
	l, err := net.Listen("tcp", fmt.Sprintf("%s:%d", k.server.Host, port))
	if err != nil {
		k.t.Fatal(err)
	}
	var all sync.WaitGroup
	all.Go(func() {
		for {
			nc, err := l.Accept()
			if err != nil {
				return // the test is over
			}
			k.t.Cleanup(func() { _ = nc.Close() }) // it may have ended
			all.Go(func() {
				if err := serve(nc); err != nil && !errors.Is(err, net.ErrClosed) {
					k.t.Logf("port %d: %v", port, err)
				}
				_ = nc.Close() // it may have ended
			})
		}
	})
	k.t.Cleanup(func() {
		_ = l.Close() // once
	})
}

// elect says who leads.
func (k *keeper) elect(nc net.Conn) error {
	if _, err := zab.ReadGreeting(nc); err != nil {
		return err
	}
	for {
		v, err := zab.ReadVote(nc)
		if err != nil {
			return err
		}
		answer := zab.Vote{Role: zab.RoleLeading, Leader: int64(k.server.ID), Zxid: 0, Round: 1, Epoch: keeperEpoch, Config: v.Config}
		if _, err := nc.Write(answer.Append(nil)); err != nil {
			return err
		}
	}
}

// lead serves a ZooKeeper that follows.
func (k *keeper) lead(nc net.Conn) error {
	p := &pupil{k: k, nc: nc, out: bufio.NewWriter(nc)}
	r := zab.NewReader(nc)
	for {
		var q zab.Packet
		if err := r.Read(&q); err != nil {
			return fmt.Errorf("from server %d: %w", p.sid, err)
		}
		k.mu.Lock()
		err := errors.Join(p.receive(&q), p.out.Flush())
		k.mu.Unlock()
		if err != nil {
			return fmt.Errorf("from server %d: %w", p.sid, err)
		}
	}
}

func (k *keeper) ping() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, p := range k.pupils {
		if p.serving {
			p.send(zab.KindPing, k.tree.LastZxid(), nil)
		}
		_ = p.out.Flush() // its reader says what is wrong
	}
	return !k.closed
}

// commit gives a transaction its zxid and digest, and sends it to all.
func (k *keeper) commit(x *tree.Txn) {
	x.Zxid, x.TimeMs = k.tree.LastZxid()+1, time.Now().UnixMilli()
	if err := k.im.Apply(x); err != nil {
		k.t.Error(err)
	}
	x.HasDigest, x.Digest = true, k.im.Sum()
	data := zkdata.AppendTxn(nil, x)
	for _, p := range k.pupils {
		if p.serving {
			p.send(zab.KindInform, x.Zxid, data)
		} else {
			p.send(zab.KindProposal, x.Zxid, data)
			p.send(zab.KindCommit, x.Zxid, nil)
		}
		_ = p.out.Flush() // its reader says what is wrong
	}
}

// create makes a node from here.
func (k *keeper) create(path string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.commit(&tree.Txn{Session: 1, Type: zk.OpCreate, Ops: []tree.TxnOp{{Type: zk.OpCreate, Path: path, Data: []byte("from the leader"), ACL: zk.OpenACL(), ParentCversion: -1}}})
}

func (p *pupil) send(kind zab.Kind, zxid int64, data []byte) {
	q := zab.Packet{Kind: kind, Zxid: zxid, Data: data}
	_, _ = p.out.Write(q.Append(nil)) // Flush says what is wrong
}

// receive handles a packet from the observer.
func (p *pupil) receive(q *zab.Packet) error {
	switch d := wire.NewDecoder(q.Data); q.Kind {
	case zab.KindObserverInfo:
		p.sid = d.Int64()
		p.send(zab.KindLeaderInfo, keeperEpoch<<32, wire.AppendInt32(nil, zab.ProtocolVersion))
	case zab.KindAckEpoch:
		return p.snapshot()
	case zab.KindAck:
		if !p.serving && q.Zxid == keeperEpoch<<32 {
			p.serving = true
			p.send(zab.KindUpToDate, -1, nil)
		}
	case zab.KindPing:
	case zab.KindRevalidate:
		session := d.Int64()
		p.send(zab.KindRevalidate, -1, wire.AppendBool(wire.AppendInt64(nil, session), p.k.sessions[session]))
	case zab.KindRequest:
		session, cxid, op := d.Int64(), d.Int32(), zk.OpCode(d.Int32())
		return p.request(session, cxid, op, q.Data[d.Offset():])
	default:
		return fmt.Errorf("a packet of kind %d", q.Kind)
	}
	return nil
}

// snapshot sends the whole state, and NEWLEADER.
func (p *pupil) snapshot() error {
	p.send(zab.KindSnap, p.k.tree.LastZxid(), nil)
	if err := zkdata.WriteState(p.out, func(s tree.ForeignSink) error { return p.k.tree.Foreign(s) }); err != nil {
		return err
	}
	if _, err := p.out.Write(zab.AppendEndOfState(nil)); err != nil {
		return err
	}
	p.k.pupils = append(p.k.pupils, p)
	p.send(zab.KindNewLeader, keeperEpoch<<32, []byte(p.k.config))
	return nil
}

// request carries out a client's request.
func (p *pupil) request(session int64, cxid int32, op zk.OpCode, body []byte) error {
	x := &tree.Txn{Session: session, Cxid: cxid, Type: op}
	d := wire.NewDecoder(body)
	switch op {
	case zk.OpSync:
		p.send(zab.KindSync, 0, nil)
		return nil
	case zk.OpCreateSession:
		x.Timeout = d.Int32()
		p.k.sessions[session] = true
	case zk.OpCloseSession:
		delete(p.k.sessions, session)
	case zk.OpCreate, zk.OpCreate2:
		r := wire.Op{Type: zk.OpCreate}
		r.Decode(&d)
		x.Ops = []tree.TxnOp{{Type: op, Path: strings.Clone(r.Path), Data: slices.Clone(r.Data), ACL: slices.Clone(r.ACL), Ephemeral: r.Flags == zk.ModeEphemeral, ParentCversion: -1}}
	default:
		return fmt.Errorf("this leader knows no %v", op)
	}
	if d.Err() != nil {
		return d.Err()
	}
	p.k.commit(x)
	return nil
}

// TestLeadStockServers has ZooKeepers observe a leader that is none of theirs, and clients work with them.
func TestLeadStockServers(t *testing.T) {
	need(t)
	for _, version := range versions[1:] { // 3.4 has no reconfig, so nobody leads it
		t.Run(version, func(t *testing.T) {
			o := options(version, 3)
			o.Observers, o.Config = 2, append(o.Config, "standaloneEnabled=false")
			e := ensemble.New(t, o)
			k := startKeeper(t, e)
			k.create("/early")
			for _, s := range e.Servers[1:] {
				if err := s.Start(); err != nil {
					t.Fatal(err)
				}
			}
			one, two := connect(t, e.Servers[1].Addr()), connect(t, e.Servers[2].Addr())
			if _, _, err := one.Get(t.Context(), "/early"); err != nil {
				t.Fatal(err)
			}
			for i := range 100 {
				path := fmt.Sprintf("/n%d", i)
				if _, err := one.Create(t.Context(), path, []byte("x"), client.CreateOptions{Mode: zk.ModeEphemeral}); err != nil {
					t.Fatal(err)
				}
				k.create(path + " more")
			}
			if err := two.Sync(t.Context(), zk.Root); err != nil {
				t.Fatal(err)
			}
			names, _, err := two.Children(t.Context(), zk.Root)
			if err != nil || len(names) != 2+200 {
				t.Errorf("%d nodes, %v", len(names), err)
			}
			for _, s := range e.Servers[1:] {
				if err := digestMismatches(s); err != nil {
					t.Error(err)
				}
			}
		})
	}
}
