package leadership

import (
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"gopherwood/internal/coord/wire"
	"gopherwood/internal/platform/member"
	"gopherwood/zk"
)

// A reconfig changes who is in the ensemble (PrepRequestProcessor, case reconfig). The server that a client has asked
// passes the request on as a datagram, again and again until it is answered. The leader works out the new ensemble, has
// the replica change to it, and answers once /zookeeper/config says so. A leader that leaves hands over first; the next
// one is asked then.
//
// A server may be named before it is started. It is listed at once, and counts, as a voter or an observer, once it has
// joined and caught up: until then no majority needs it.

// reconfigJob is the change that the leader is making.
type reconfigJob struct {
	from    member.ID
	number  uint64
	made    bool         // the replica has begun
	counted member.Lines // the replica's part of the new ensemble: without those who are expected
}

// AbsentError says which servers are not there, or have not caught up.
type AbsentError struct {
	Servers []uint64
	Err     error
}

// Error is Err's.
func (e *AbsentError) Error() string { return e.Err.Error() }

// askedToReconfig begins a change, unless one is under way.
func (l *Leader) askedToReconfig(from member.ID, data []byte) {
	if len(data) < 8 {
		return
	}
	number := binary.LittleEndian.Uint64(data)
	answer := func(code zk.Code) { l.host.Tell(from, outcomeMessage(number, code)) }
	if l.done != nil && l.done.from == from && l.done.number == number {
		answer(zk.OK)
		return
	}
	if l.busyAdmitting() { // a matter of round trips
		answer(AskAgain)
		return
	}
	if l.job != nil {
		if l.job.from != from || l.job.number != number {
			answer(zk.ErrReconfigInProgress)
		}
		return
	}
	var req wire.ReconfigRequest
	d := wire.NewDecoder(data[8:])
	if req.Decode(&d); d.Err() != nil {
		answer(zk.ErrBadArguments)
		return
	}
	old := l.config()
	now, _ := l.present(&old)
	next, code, err := apply(&req, now, old.version, l.opts.LeastVotes)
	if code != zk.OK {
		l.opts.Log.Warn("refused a reconfig", "error", err)
		answer(code)
		return
	}
	job := &reconfigJob{from: from, number: number}
	l.job, l.asked = job, next
	l.change(job, next, answer)
}

// change has the replica make counted its members; where some of them are not there, the others.
func (l *Leader) change(job *reconfigJob, counted member.Lines, answer func(zk.Code)) {
	l.host.Reconfigure(counted, func(code zk.Code, err error) {
		if code == zk.OK {
			job.made, job.counted = true, counted
			l.configMs = l.nowMs
			return
		}
		if absent, ok := errors.AsType[*AbsentError](err); ok && l.job == job {
			if fewer := l.without(counted, absent.Servers); fewer != nil {
				l.change(job, fewer, answer)
				return
			}
		}
		l.opts.Log.Warn("a reconfig failed", "error", err)
		if l.job == job {
			l.job, l.asked = nil, nil
		}
		answer(code)
	})
}

// without is the part of a new ensemble that can count at once; nil if it can't do without those who are absent. They
// can be expected if they are new. Where voters leave, a majority of those in the new ensemble has to be there, as
// ZooKeeper wants it always.
func (l *Leader) without(counted member.Lines, absent []uint64) member.Lines {
	fewer := maps.Clone(counted)
	for _, id := range absent {
		if l.member(id) != nil {
			return nil
		}
		delete(fewer, id)
	}
	leaves := slices.ContainsFunc(l.members, func(m Member) bool {
		line, stays := fewer[m.Server]
		return !m.Observer && (!stays || line.Observer)
	})
	if there := len(fewer.Voters()); there == 0 || leaves && there <= len(l.asked.Voters())/2 {
		return nil
	}
	return fewer
}

// admit has the replica count a server that was expected and is there now. lines is what /zookeeper/config says. One at
// a time, in turns: one that has not caught up must not hold up the others.
func (l *Leader) admit(lines member.Lines) {
	if l.job != nil || l.joint || l.busyAdmitting() {
		return
	}
	target := make(member.Lines)
	var waiting []uint64
	for _, id := range lines.IDs() {
		line, m := lines[id], l.member(id)
		if !l.counts(line) && (m != nil || l.guests[id]) {
			waiting = append(waiting, id)
		}
		if m != nil {
			line.Observer = m.Observer
			target[id] = line
		}
	}
	if len(waiting) == 0 {
		return
	}
	id := waiting[0]
	if i := slices.IndexFunc(waiting, func(id uint64) bool { return id > l.tried }); i > 0 {
		id = waiting[i]
	}
	target[id] = lines[id]
	term := l.leadership.Term
	l.tried, l.admitMs = id, l.nowMs+admitWaitMs
	l.host.Reconfigure(target, func(code zk.Code, _ error) {
		switch {
		case code == zk.OK:
			l.opts.Log.Info("an expected server has joined and caught up, and is now a member", "joined", id, "observer", lines[id].Observer)
		case l.leadership.Term == term: // it has not caught up yet, most likely
			l.admitMs = 0
		}
	})
}

// busyAdmitting says whether the replica is letting in a server that was expected.
func (l *Leader) busyAdmitting() bool {
	return l.admitMs != 0 && l.nowMs < l.admitMs && l.nowMs >= l.admitMs-admitWaitMs
}

// settleReconfig answers the request whose change is made. It is called when /zookeeper/config shows the members as
// they are.
func (l *Leader) settleReconfig() {
	if l.job == nil || !l.job.made || l.joint || len(l.members) != len(l.job.counted) {
		return
	}
	for _, m := range l.members {
		if line, ok := l.job.counted[m.Server]; !ok || line.Observer != m.Observer {
			return
		}
	}
	l.host.Tell(l.job.from, outcomeMessage(l.job.number, zk.OK))
	l.done, l.job, l.asked = l.job, nil, nil
}

// CheckReconfig says what is wrong with a client's request, whoever it is, as far as /zookeeper/config shows it; OK:
// nothing. ZooKeeper answers that before it asks whether the client may (PrepRequestProcessor).
func CheckReconfig(req *wire.ReconfigRequest, config []byte, leastVotes int) zk.Code {
	lines, version := member.ParseConfig(string(config))
	_, code, _ := apply(req, lines, version, leastVotes)
	return code
}

// apply is what a request makes of the ensemble that there is now.
func apply(req *wire.ReconfigRequest, now member.Lines, version int64, leastVotes int) (member.Lines, zk.Code, error) {
	if req.CurConfigID != -1 && req.CurConfigID != version {
		return nil, zk.ErrBadVersion, fmt.Errorf("it is for configuration version %x, but the current version is %x", req.CurConfigID, version)
	}
	next := maps.Clone(now)
	var err error
	if req.NewMembers != nil {
		next = make(member.Lines)
		err = next.Add(strings.ReplaceAll(string(req.NewMembers), "\n", ","))
	} else {
		err = errors.Join(next.Remove(string(req.LeavingServers)), next.Add(string(req.JoiningServers)))
	}
	if err != nil {
		return nil, zk.ErrBadArguments, err
	}
	if n := len(next.Voters()); n < leastVotes {
		return nil, zk.ErrBadArguments, fmt.Errorf("it would leave %d voters, and at least %d are required", n, leastVotes)
	}
	return next, zk.OK, nil
}
