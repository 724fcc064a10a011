// Package ark is the client of Ark, Gopherwood's replicated distributed file system.
//
//	c, err := ark.Dial(ctx, ark.Config{Servers: []string{"a:7400", "b:7400", "c:7400"}})
//	err = c.WriteFile(ctx, "/models/one", data)      // atomic
//	f, err := c.Open(ctx, "/models/one")             // io.Reader, io.ReaderAt, io.Seeker
//	n, err := f.ReadAt(p, 1<<30)
//	err = fs.WalkDir(c.FS("/models"), ".", …)        // an io/fs file system
//
// File data flows directly between the client and the storage servers; the metadata servers hold only the namespace and
// the placement of chunks.
//
// # Guarantees
//
// An acknowledged write is durable on all live replicas: WriteAt when it returns, Write after Sync or Close. Every
// later read sees it, whichever replica serves the read. Of two concurrent writes to the same range one wins, on all
// replicas; a write that crosses a chunk boundary (4 MiB) may win in only one of the two chunks.
//
// A read returns the correct bytes or an error. A hole reads as zeros; reading data of which no replica has an intact
// copy returns an error that matches [ErrDamaged]. [Client.Check] lists such files.
//
// When a server fails, requests stall for about a second and then continue. Each is applied exactly once, however often
// it is retried. A request that makes no progress for [Config.Timeout] returns an error that matches [ErrUnknown]: it
// may have been applied, or may still be.
//
// A file that is removed or replaced while it is open stays readable for 30 seconds; after that, reads return
// [ErrRemoved]. The length of a file that is being written is its length at the last Sync.
//
// # Limits
//
// File names are limited to 255 bytes and paths to 4096. There are no locks or extended attributes. A [Client] is safe
// for concurrent use, as are a [File]'s ReadAt and WriteAt; its Read, Write and Seek are not.
package ark
