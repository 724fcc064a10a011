//go:build !race

package chunkstore

import "testing"

func skipUnderRace(*testing.T) {}
