package standby

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"time"

	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/platform/member"
)

// Joining gives a server all data, lets it write as any user, and replaces its own data. So only the old servers are
// admitted, from their own hosts, and only if they have committed nothing since the cutover.

var (
	errUnknown  = errors.New("it was not a member of the ZooKeeper ensemble that was migrated")
	errDiverged = errors.New("it has committed transactions of its own since the cutover, which joining would overwrite; " +
		"stop it, move version-2 out of its dataDir and dataLogDir, and start it again")
)

// refusal is why a server was last refused.
type refusal struct {
	reason string
	at     time.Time
}

// oldServers returns the servers that may join, or are about to hand over.
func (s *Standby) oldServers() member.Lines {
	var source string
	s.e.Read(func(t *tree.Tree, _ *History) {
		f, _ := t.Following()
		if source, _ = t.Standby(); source == "" || f.Joining {
			source = f.Source
		}
	})
	lines, _ := member.ParseConfig(source) // it was written here
	return lines
}

// oldServer returns the configuration line of the old server with ID sid.
func oldServer(old member.Lines, sid int64) (member.Line, error) {
	line, known := old[uint64(sid)]
	if !known {
		return line, fmt.Errorf("a ZooKeeper server with myid %d is refused: %w", sid, errUnknown)
	}
	return line, nil
}

// beginsAfter reports whether ZooKeeper has begun an epoch by itself while this ensemble is in ours. It counts up from
// ours, or from its own last one, which is tree.EpochGap below.
func beginsAfter(epoch, ours int64) bool {
	return epoch > ours || epoch > ours-tree.EpochGap && epoch < ours-tree.EpochGap/2
}

// handedOverIn reports whether a leader that was elected during the reconfig has completed it in that epoch. It goes on logging
// proposals for a moment, and commits none of them.
func (s *Standby) handedOverIn(epoch int64) bool {
	return s.o.HandoverEpoch != nil && s.o.HandoverEpoch() == epoch
}

// admit returns nil if the link's server, whose last transaction is zxid, may join.
func (l *link) admit(zxid int64) error {
	err := l.s.checkHost(l.line, l.nc.RemoteAddr())
	if epoch := zxid >> 32; err == nil && beginsAfter(epoch, l.epoch) && !l.s.handedOverIn(epoch) && (uint32(zxid) != 0 || epoch > l.epoch+1) {
		err = errDiverged
	}
	l.s.mu.Lock()
	defer l.s.mu.Unlock()
	if delete(l.s.refused, l.number); err != nil {
		l.s.refused[l.number] = refusal{err.Error(), l.e.Now()}
	}
	return err
}

// Refused returns the reasons for which old servers were recently refused, by server ID.
func (s *Standby) Refused() map[uint64]string {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := map[uint64]string{}
	for number, r := range s.refused {
		if s.e.Now().Sub(r.at) < refusalShown {
			all[uint64(number)] = r.reason
		}
	}
	return all
}

// checkHost returns nil if a connection comes from an old server's host. The host may have addresses that its name does
// not resolve to, or be behind NAT. Then the server at the configured address is asked to connect back, and must do so
// from the same address.
func (s *Standby) checkHost(line member.Line, from net.Addr) error {
	if s.o.Lookup == nil || s.o.Authenticates || line.Unspecified() {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
	defer cancel()
	ips, _ := s.o.Lookup(ctx, line.Host) // the callback may work without it
	source := ipOf(from.String())
	if slices.ContainsFunc(ips, func(ip string) bool { return ipOf(ip) == source || ipOf(ip).IsLoopback() && source.IsLoopback() }) {
		return nil
	}
	own, _ := member.ParseConfig(s.e.Lines())
	caller, err := s.AskToCall(line, own[uint64(s.e.Number())], false)
	if err == nil && ipOf(caller.String()) == source {
		return nil
	}
	return errors.Join(fmt.Errorf("it connects from %s, which is not an address of %s; correct its myid, or have the servers authenticate each other by TLS or SASL", source, line.Host), err)
}

// ipOf returns the address in "ip" or "ip:port".
func ipOf(addr string) netip.Addr {
	if host, _, err := net.SplitHostPort(addr); err == nil {
		addr = host
	}
	ip, _ := netip.ParseAddr(addr) // the zero value matches no host
	return ip.Unmap().WithZone("")
}
