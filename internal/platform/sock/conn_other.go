//go:build !unix

package sock

import "net"

// Wrap returns c. Sockets have no non-blocking reads and writes here, so package net does all I/O.
func Wrap(c net.Conn) net.Conn { return c }

// TryWrite writes nothing, for the same reason.
func TryWrite(net.Conn, []byte) int { return 0 }
