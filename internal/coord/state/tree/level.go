package tree

import "errors"

// A feature level numbers the kinds of command and the parts of the state that a program supports. The log and the
// state hold nothing of a level before a KindLevel has raised the tree to it, and a level never falls. A program that
// meets a higher level than it supports stops with ErrTooNew.
const (
	// BaseLevel is supported by every server that can join the ensemble. A server raises the tree to it before it
	// serves clients; oldlog.go has the rules that apply until then.
	BaseLevel = 7

	// MaxLevel is the highest level that this program supports. A server announces it as its replica's version, and
	// may propose a level above BaseLevel only if replica.SupportedVersion has reached that level.
	MaxLevel = BaseLevel
)

// ErrTooNew is what a program says that meets a higher level than it knows.
var ErrTooNew = errors.New("the ensemble uses a feature level that this version does not support: upgrade this server")

// Level is the level that every server that follows the log knows.
func (t *Tree) Level() int { return t.level }
