// Package fusefs is Ark as a FUSE file system, on Linux.
//
// The kernel checks permissions, and caches attributes and clean pages; dirty data are in package filecache. It caches
// no names, so it looks up every element of every path, and each answer is current: it comes from the servers, or from
// client.Names under a lease (lookup_linux.go).
//
// The kernel's pages and length of a file are invalidated when they predate another host's change. An open and a lock
// check that with the servers. Otherwise the kernel asks before a read if its attributes have expired, and a timer
// covers the accesses for which it does not ask (pages_linux.go).
package fusefs
