//go:build !linux

package server

// populate does nothing here: pages are mapped when they are first written.
func populate([][]byte) {}
