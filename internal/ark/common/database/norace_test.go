//go:build !race

package database

import "testing"

func skipUnderRace(*testing.T) {}
