// Package localapi serves Ark to the programs of one Linux host, on a Unix socket and through shared memory. It bypasses
// FUSE, and takes whole batches of lookups and reads. docs/format/ark-local-api.md has the protocol.
//
// The kernel identifies each caller, and package access applies the modes to it. Nothing is cached between
// requests, so consistency is close-to-open. Changes name their directory by its inode, so that a caller can't redirect
// them after the check.
//
// Open files belong to one connection, but the caller's others may use them. So it can abandon a request by closing a
// connection, without harm to its files.
//
// The server creates and seals the shared memory, and accepts no descriptors. A caller therefore can't make it fault, or
// make it wait for a file system of the caller's choice.
package localapi
