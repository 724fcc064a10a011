// Package fusedev serves a FUSE connection from Go's network poller. go-fuse decodes the requests and encodes the
// replies. It works on Linux only.
//
// go-fuse's own server blocks a thread in read(2) for each request that it awaits. A request that goes on to the
// network then wakes several threads, and the runtime's monitor. Here the thread that waits for the servers also waits
// for the kernel.
package fusedev
