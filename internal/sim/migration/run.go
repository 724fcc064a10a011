package migration

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"gopherwood/internal/coord/migration/follow"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/platform/member"
)

// lines are ZooKeeper's servers as its configuration names them.
func (z *zooKeeper) lines() member.Lines {
	lines := member.Lines{}
	for _, s := range z.servers {
		l := member.Line{ID: s.id}
		l.SetPeerAddr(fmt.Sprintf("zk%d:2888", s.id))
		lines[s.id] = l
	}
	return lines
}

// Run is one seed: some simulated seconds of following with faults, then the switch. It returns what is wrong, or "", and what
// happened. trace, if it is not nil, is told of the events.
func Run(seed uint64, trace func(format string, args ...any)) (wrong string, r Report) {
	w := &world{Rand: rand.New(rand.NewPCG(seed, 0)), parked: map[any]*task{}, tasks: map[*task]bool{}, trace: trace}
	defer w.close()
	z := newZooKeeper(w)
	o := newOurs(w, z)
	o.servers[0].propose((&tree.Command{Kind: tree.KindLevel, Level: tree.BaseLevel}).Append(nil), nil)
	for i := range 1 + w.IntN(4) {
		c := &client{o: o, id: 0x7e00_0000_0000_0001 + int64(i), pause: []int64{0, 0, 500_000}[w.IntN(3)]}
		w.after(w.soon(500_000), c.step)
	}
	var writes func()
	writes = func() {
		z.write()
		w.after(w.soon(20_000), writes)
	}
	w.after(0, writes)
	d := &disturber{w: w, z: z, o: o, on: true}
	w.after(w.soon(1_000_000), d.step)
	w.run(5_000_000 + w.Int64N(10_000_000))
	d.on = false
	d.heal()
	w.run(5_000_000)
	if s := o.leader; s != nil {
		o.compare(s)
	}
	r.Links, r.Followed = d.links(), z.committed()
	if len(z.servers) > 1 && !z.early && z.strange == 0 && w.IntN(2) == 0 {
		d.handOver()
	} else {
		d.takeOver()
	}
	w.run(3_000_000)
	if w.failed == "" {
		o.judge()
	}
	r.Theirs, r.Ours, r.Tries = len(z.acked), len(o.acked), d.tries
	if z.over {
		r.Handovers = 1
	}
	if z.doubts > 0 {
		r.Doubts = 1
	}
	return w.failed, r
}

// Report is what has happened.
type Report struct {
	Followed     int   // transactions before the switch
	Theirs, Ours int   // writes that clients of each were told are done
	Links        int64 // to ZooKeeper's leaders
	Tries        int   // of the switch
	Handovers    int   // by a change of ZooKeeper's members
	Doubts       int   // of which were completed by a later leader
}

func (z *zooKeeper) committed() int {
	if z.leader == nil {
		return 0
	}
	return z.leader.committed
}

// disturber kills and starts servers of both, and breaks lines.
type disturber struct {
	w     *world
	z     *zooKeeper
	o     *ours
	on    bool
	tries int
}

func (d *disturber) links() (n int64) {
	for _, s := range d.o.servers {
		n += s.f.Status().Links
	}
	return n
}

func (d *disturber) step() {
	if !d.on {
		return
	}
	w := d.w
	defer w.after(w.soon(400_000), d.step)
	switch w.IntN(7) {
	case 0:
		if d.z.leader != nil && 2*(d.z.alive()-1) > len(d.z.servers) {
			d.z.kill(d.z.leader)
		}
	case 1:
		for _, s := range d.z.servers {
			d.z.start(s)
		}
	case 2:
		if s := d.o.leader; s != nil && d.up() == 3 {
			s.kill()
		}
	case 3:
		for _, s := range d.o.servers {
			if !s.up {
				s.start()
			}
		}
	case 4:
		for _, h := range d.z.handlers {
			h.line.hangUp(true)
		}
		d.z.handlers = nil
	case 5:
		d.stall(w.Int64N(3_000_000))
	case 6: // what it has sent may arrive while the next one begins
		d.stall(w.Int64N(2) * w.soon(150_000))
		w.after(w.soon(30_000), d.o.depose)
	}
}

// stall has what we send stand still for a while.
func (d *disturber) stall(us int64) {
	for _, h := range d.z.handlers {
		h.line.upAt = max(h.line.upAt, d.w.nowUs+us)
	}
}

func (d *disturber) up() (n int) {
	for _, s := range d.o.servers {
		if s.up {
			n++
		}
	}
	return n
}

// heal does what an operator would.
func (d *disturber) heal() {
	for _, s := range d.z.servers {
		d.z.start(s)
	}
	for _, s := range d.o.servers {
		if strings.HasSuffix(s.f.Status().Problem, "start this server again") {
			s.kill()
		}
		if !s.up {
			s.start()
		}
	}
}

// takeOver stops all of ZooKeeper's followers and then has our leader take over, again and again until it has.
func (d *disturber) takeOver() {
	for d.tries = 1; d.w.failed == ""; d.tries++ {
		if d.tries > maxTries {
			d.w.fail("the switch has failed %d times", maxTries)
			return
		}
		over, err := false, error(nil)
		s := d.o.leader
		if s == nil || d.z.leader == nil {
			d.w.run(500_000)
			continue
		}
		if len(d.z.servers) == 1 {
			d.z.kill(d.z.leader)
		}
		d.w.spawn(func() {
			if len(d.z.servers) == 1 {
				err = s.f.Finish(d.z.rest(s.tree.LastZxid()), d.IsDown)
			} else {
				err = s.f.Switch(context.Background(), time.Minute, d)
			}
			over = true
		})
		if d.tries == 1 && d.z.leader != nil && d.w.IntN(3) == 0 { // somebody stops the leader first, and has to begin again
			d.w.run(d.w.soon(100_000))
			d.z.kill(d.z.leader)
		}
		for _, f := range d.z.servers {
			if f.up && f != d.z.leader {
				d.w.run(d.w.soon(100_000))
				d.z.kill(f)
			}
		}
		d.w.run(10_000_000)
		switch {
		case !over:
			d.w.fail("the switch does not end")
		case err == nil:
			return
		case !errors.Is(err, follow.ErrRetryable):
			d.w.fail("the switch has failed: %v", err)
		}
		d.w.say("begin again: %v", err)
		d.heal()
		d.w.run(5_000_000)
	}
}

// IsDown implements follow.Processes.
func (d *disturber) IsDown(l member.Line) bool { return !d.IsUp(l) }

// IsUp implements follow.Processes.
func (d *disturber) IsUp(l member.Line) bool { return d.z.servers[l.ID-1].up }

// rest is what the log of the only server has from a transaction on.
func (z *zooKeeper) rest(from int64) io.Reader {
	var b []byte
	for _, x := range z.servers[0].log {
		if x.Zxid >= from {
			b = follow.AppendLogTail(b, &x.Txn)
		}
	}
	return bytes.NewReader(follow.AppendLogTail(b, nil))
}

// maxTries is far more than chance needs.
const maxTries = 12

// compare looks whether a server has what ZooKeeper had at the same transaction.
func (o *ours) compare(s *server) {
	zxid := s.tree.LastZxid()
	var log []*zkTxn
	for _, from := range o.z.servers {
		if n := slices.IndexFunc(from.log, func(x *zkTxn) bool { return x.Zxid == zxid }) + 1; n > 0 {
			log = from.log[:n]
		}
	}
	if log == nil {
		return // nobody has it any more
	}
	want := fromLog(log)
	var got digest
	_ = s.tree.Foreign(&got) // it has no errors
	if uint64(got) != want.Sum() {
		o.w.fail("at transaction 0x%x server %d does not have ZooKeeper's tree", zxid, s.id)
	}
}

// digest is ZooKeeper's of a tree.
type digest uint64

// Session implements tree.ForeignSink.
func (*digest) Session(int64, int32) error { return nil }

// Node implements tree.ForeignSink.
func (d *digest) Node(n *tree.Foreign) error {
	m := *n
	if m.Path == zookeeperPath {
		m.Stat.Cversion, m.Stat.Pzxid = 0, 0
	}
	*d += digest(tree.ForeignDigest(&m))
	return nil
}

const zookeeperPath = "/zookeeper"

// judge compares what clients were told with what is there.
func (o *ours) judge() {
	for _, s := range o.servers {
		s.applyAll(len(o.log))
		if s.tree.Digest() != o.servers[0].tree.Digest() {
			o.w.fail("our servers 1 and %d have different trees", s.id)
		}
	}
	first := count(o.servers[0].tree)
	switch follows := o.servers[0].tree.Follows(); {
	case follows && o.z.stubborn:
		return // ZooKeeper may have a leader of its own, and this ensemble writes nothing
	case follows:
		o.w.fail("the ensemble follows after the switch")
	}
	for name := range o.z.acked {
		if first[name] != 1 {
			o.w.fail("%q was acknowledged by ZooKeeper, and is there %d times", name, first[name])
			return
		}
	}
	for name := range o.asked {
		if n := first[name]; n > 1 || n == 0 && o.acked[name] || n == 1 && o.refused[name] {
			o.w.fail("%q was acknowledged here (%t), refused (%t), and is there %d times", name, o.acked[name], o.refused[name], n)
			return
		}
	}
}

// count is how many nodes have which data.
func count(t *tree.Tree) census {
	c := census{}
	_ = t.Foreign(c) // it has no errors
	return c
}

type census map[string]int

// Session implements tree.ForeignSink.
func (census) Session(int64, int32) error { return nil }

// Node implements tree.ForeignSink.
func (c census) Node(n *tree.Foreign) error {
	c[string(n.Data)]++
	return nil
}
