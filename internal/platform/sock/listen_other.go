//go:build !linux

package sock

import "net"

// WrapListener returns l. Package net accepts and closes here.
func WrapListener(l net.Listener) (net.Listener, error) { return l, nil }
