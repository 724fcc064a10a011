// Package flags has the flags that several commands of the coordination service share.
package flags

import (
	"time"

	"gopherwood/history/change"
)

// Point is the value of a flag for a point in history: a zxid or a time.
type Point struct{ Moment *change.Moment } // nil: not given

// Set implements pflag.Value.
func (p *Point) Set(text string) error {
	m, err := change.ParseMoment(text, time.Now())
	if err == nil {
		p.Moment = &m
	}
	return err
}

// String implements pflag.Value.
func (p *Point) String() string {
	if p.Moment == nil {
		return ""
	}
	return p.Moment.String()
}

// Type implements pflag.Value.
func (*Point) Type() string { return "point" }
