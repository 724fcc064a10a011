package migrate

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"time"

	"gopherwood/internal/coord/migration/follow"
	"gopherwood/internal/coord/migration/zab"
	"gopherwood/internal/coord/migration/zkdata"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/platform/member"
)

// trial is a short-lived observer connection. It builds the tree, and forwards nothing.
type trial struct {
	nc      net.Conn
	tree    *tree.Tree
	im      *tree.Importer
	from    int64 // the snapshot's zxid
	dec     zkdata.TxnDecoder
	txn     tree.Txn
	txns    int
	failed  error
	follows bool
	load    time.Duration // time to load the snapshot
}

// Send implements zab.Host.
func (t *trial) Send(p *zab.Packet) {
	if _, err := t.nc.Write(p.Append(nil)); err != nil {
		t.failed = err
	}
}

// Txn implements zab.Host.
func (t *trial) Txn(zxid int64, data []byte) error {
	if zxid <= t.from {
		return nil
	}
	if err := t.dec.Decode(&t.txn, data); err != nil {
		return err
	}
	t.txns++
	return t.im.Apply(&t.txn)
}

// Exact implements zab.Host.
func (t *trial) Exact(string) error { return nil }

// Follows implements zab.Host.
func (t *trial) Follows() { t.follows = true }

// Heard implements zab.Host.
func (t *trial) Heard(int64, func(int64, int32)) {}

// Revalidated implements zab.Host.
func (t *trial) Revalidated(int64, bool) {}

// Synced implements zab.Host.
func (t *trial) Synced() {}

var _ zab.Host = (*trial)(nil)

// Try joins a live ZooKeeper ensemble as an unlisted observer for the duration stay, and summarizes its data. It
// changes nothing.
func Try(lines member.Lines, dial func(addr string) (net.Conn, error), stay time.Duration) (s *Summary, leader member.Line, err error) {
	why := []error{errors.New("no ZooKeeper server accepts an observer connection; only the leader does, on its quorum port")}
	for _, id := range lines.IDs() {
		line := lines[id]
		nc, err := dial(line.PeerAddr())
		if err != nil {
			why = append(why, fmt.Errorf("server %d: %w", id, err)) // only the leader has the port open
			continue
		}
		t := &trial{nc: nc, tree: tree.New(tree.Options{})}
		err = errors.Join(t.observe(lines, stay), nc.Close())
		if err != nil {
			return nil, line, explainLink(err)
		}
		src := &Source{Name: line.PeerAddr()}
		s := summarize(&reading{src: src, tree: t.tree, im: t.im, last: t.tree.LastZxid(), txns: t.txns}, nil)
		s.LoadMs = t.load.Milliseconds()
		_, err = t.im.Settle()
		return s, line, err
	}
	return nil, member.Line{}, errors.Join(why...)
}

// explainLink adds the likely cause to the error of a link that was closed immediately.
func explainLink(err error) error {
	if errors.Is(err, io.EOF) {
		return fmt.Errorf("the leader closed the connection immediately (%w): its servers require TLS (sslQuorum) or SASL (quorum.auth.enableSasl) between servers; configure the same settings here", err)
	}
	return err
}

func (t *trial) observe(lines member.Lines, stay time.Duration) error {
	l := zab.Join(zab.Options{SID: int64(follow.Number(trialID, lines))}, t)
	r := zab.NewReader(t.nc)
	for until := time.Now().Add(stay); ; {
		deadline := time.Now().Add(trialTimeout)
		if t.follows {
			deadline = until
		}
		if err := t.nc.SetReadDeadline(deadline); err != nil {
			return err
		}
		var p zab.Packet
		err := r.Read(&p)
		if t.follows && (errors.Is(err, os.ErrDeadlineExceeded) || time.Now().After(until)) {
			return nil
		}
		if err == nil {
			err = l.Receive(&p)
		}
		if err == nil && l.Loads() {
			began := time.Now()
			t.from, t.im = p.Zxid, t.tree.Import(p.Zxid)
			err = errors.Join(zkdata.ReadState(r.Reader, t.im), zab.EndOfState(r.Reader))
			t.load = time.Since(began)
			l.Loaded()
		}
		if err = errors.Join(err, t.failed); err != nil {
			return err
		}
	}
}

const (
	// trialID is a server ID that few of our ensembles use.
	trialID = 100
	// trialTimeout is how long the leader may be silent before UPTODATE.
	trialTimeout = 30 * time.Second
)
