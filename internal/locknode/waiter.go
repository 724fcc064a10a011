// Package locknode reads the names of nodes that wait for a lock or an office, whichever library has made them: Apache Curator and
// go-zookeeper, kazoo, or package recipe.
//
//	_c_0f8fad5b-d9cb-469f-a165-70867728950e-lock-0000000012      somebody's own part, what it is for, and the order
package locknode

import (
	"strconv"
	"strings"
)

// Waiter is a node that waits, or holds.
type Waiter struct {
	Name  string
	Group int  // those with the same see each other
	Reads bool // it lets others read, too
	Seq   int32
}

// parts stand before the number.
var parts = []struct {
	text  string
	group int
	reads bool
}{{"-lock-", 1, false}, {"-latch-", 2, false}, {"-__READ__", 3, true}, {"-__WRIT__", 3, false}, {"__rlock__", 4, true}, {"__lock__", 4, false}}

// sequenceDigits is how long the number at a sequential node's end is, without the minus that it may have.
const sequenceDigits = 10

// Parse reads a node's name; false: it is no waiter's.
func Parse(name string) (w Waiter, ok bool) {
	at := len(name) - sequenceDigits
	if at <= 0 {
		return w, false
	}
	for _, from := range []int{at, at - 1} { // the second one with a minus
		n, err := strconv.ParseInt(name[from:], 10, 32)
		if err != nil || name[from] == '+' {
			continue
		}
		for _, p := range parts {
			if strings.HasSuffix(name[:from], p.text) {
				return Waiter{name, p.group, p.reads, int32(n)}, true
			}
		}
	}
	return w, false
}

// Before says whether it came earlier. The numbers begin anew below zero after two billions.
func (w *Waiter) Before(o *Waiter) bool { return w.Seq-o.Seq < 0 }
