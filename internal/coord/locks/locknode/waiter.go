// Package locknode reads the names of nodes that hold or wait for a lock or an office, whichever library has made them. Its
// table is the only one: package recipe and the console both use it.
//
//	_c_0f8fad5b-d9cb-469f-a165-70867728950e-lock-0000000012      somebody's own part, what it is for, and the order
package locknode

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
