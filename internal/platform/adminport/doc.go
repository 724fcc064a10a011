// Package adminport is the listener of an admin port, which can take HTTPS and HTTP on one socket.
package adminport
