// Package mount is the life cycle of a FUSE mount: checking the mount point, mounting, and unmounting without losing
// data. It also parses the options of /etc/fstab and moves a mount into the background. It knows nothing about Ark's
// files; package fusefs serves those. Mounting works on Linux only.
//
// Root mounts with mount(2), other users through fusermount3. The package does this itself, because go-fuse lets child
// processes inherit the connection and does not return fusermount3's messages. Package fusedev serves the connection.
//
// The serving process never accesses its own mount. A thread that waits for a FUSE reply cannot be killed, so a process
// that was killed while waiting for itself would never exit. Having the kernel drop pages can wait for a reply too,
// so each mount has a guard process; see Mount.Guard.
package mount
