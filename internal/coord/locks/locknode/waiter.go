// Package locknode reads the names of nodes that hold or wait for a lock or an office, whichever library has made them. Its
// table is the only one: package recipe and the console both use it.
//
//	_c_0f8fad5b-d9cb-469f-a165-70867728950e-lock-0000000012      somebody's own part, what it is for, and the order
package locknode

import "math"

// Waiter is a node that waits, or holds.
type Waiter struct {
	Name string
	Own  string // the part of the name that identifies the contender
	Seq  int32
	*Recipe
}

// Identify reads the name of a node of any known recipe. It does not allocate.
func Identify(name string) (w Waiter, ok bool) {
	r, seq, at := parse(name)
	if r == nil {
		return w, false
	}
	return Waiter{name, r.own(name[:at]), int32(seq), r}, true
}

// Parse is Identify for the locks and elections of Curator and kazoo only, in which package recipe can queue.
func Parse(name string) (w Waiter, ok bool) {
	if w, ok = Identify(name); ok {
		switch w.Family {
		case CuratorLock, CuratorLatch, CuratorReadWrite, Kazoo:
			return w, true
		}
	}
	return Waiter{}, false
}

// Before says whether it came earlier. The numbers begin anew below zero after two billions.
func (w *Waiter) Before(o *Waiter) bool { return w.Seq-o.Seq < 0 }

// seqLen is how long the number at a sequential node's end is: %010d, so a minus is among these bytes unless there
// are ten digits.
const seqLen = 10

// parse reads a name: whose recipe it is, nil for none, the number, and where that begins.
func parse(name string) (r *Recipe, seq int64, at int) {
	at = len(name) - seqLen
	if at <= 0 {
		return nil, 0, 0
	}
	for i := len(name) - 1; i > at; i-- { // from the end, where most other names have no digit
		if name[i] < '0' || name[i] > '9' {
			return nil, 0, 0
		}
	}
	for i := at + 1; i < len(name); i++ {
		seq = seq*10 + int64(name[i]-'0')
	}
	switch first := name[at]; {
	case first == '-':
		return find(name[:at]), -seq, at
	case first < '0' || first > '9':
		return nil, 0, 0
	default:
		seq += int64(first-'0') * 1e9
	}
	if seq <= math.MaxInt32 {
		if r = find(name[:at]); r != nil {
			return r, seq, at
		}
	}
	if name[at-1] == '-' && -seq >= math.MinInt32 {
		return find(name[:at-1]), -seq, at - 1
	}
	return nil, 0, 0
}

// find is the recipe of a name without its number.
func find(head string) *Recipe {
	if len(head) < 2 {
		return nil
	}
	switch head[len(head)-2:] { // that rules out most other names at once
	case "k-", "h-", "e-", "n-", "D-", "E-", "__", "n_", "V_", "o_", "sh", "ex":
	default:
		if head[0] != 'x' && head[0] != 'z' { // what begins with x- or zlock# has anything there
			return nil
		}
	}
	for i := range recipes {
		if r := &recipes[i]; r.has(head) {
			return r
		}
	}
	return nil
}
