package cliutil

import (
	"math"
	"time"
)

const (
	// MaxPort is the highest TCP or UDP port.
	MaxPort = math.MaxUint16
	// MaxSessionTimeout is the longest that package client asks for.
	MaxSessionTimeout = 24 * time.Hour
)

// defaultColumns is the width of a terminal that reports none.
const defaultColumns = 80
