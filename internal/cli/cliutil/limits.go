package cliutil

import (
	"math"
	"time"
)

const (
	// MaxPort is the highest TCP or UDP port.
	MaxPort = math.MaxUint16
	// MaxSessionTimeout is the longest that the client protocol can carry.
	MaxSessionTimeout = math.MaxInt32 * time.Millisecond
)

// defaultColumns is the width of a terminal that reports none.
const defaultColumns = 80
