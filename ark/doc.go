// Package ark is the client of Ark, Gopherwood's replicated distributed file system.
//
//	c, err := ark.Dial(ctx, ark.Config{Servers: []string{"a:7400", "b:7400", "c:7400"}})
//	err = c.WriteFile(ctx, "/models/one", data)      // atomic
//	f, err := c.Open(ctx, "/models/one")             // io.Reader, io.ReaderAt, io.Seeker
//	n, err := f.ReadAt(p, 1<<30)
//	results := c.ReadFiles(ctx, names)               // many small files, with a few requests
//	err = fs.WalkDir(c.FS("/models"), ".", …)        // an io/fs file system
//
// File data flows directly between the client and the storage servers; the metadata servers hold the namespace, small files that mounts have written, and
// the placement of chunks.
//
// # Guarantees
//
// An acknowledged write is durable on all live replicas. WriteAt is acknowledged when it returns, Write when Sync or
// Close returns. Every later read sees the write, whichever replica serves it. If two concurrent writes overlap, the
// same one wins on all replicas. Writes are atomic only within a chunk (4 MiB): a write that crosses a chunk boundary
// may win in one chunk and lose in the other.
//
// A read returns the correct bytes or an error. A hole reads as zeros; reading data of which no replica has an intact
// copy returns an error that matches [ErrDamaged]. [Client.Check] lists such files.
//
// When a server fails, requests stall for about a second and then continue. Each is applied exactly once, however often
// it is retried. A request that makes no progress for [Config.Timeout] returns an error that matches [ErrUnknown]: it
// may have been applied, or may still be.
//
// An open file stays readable after it is removed or replaced. Changes that other clients make to its length become
// visible after [File.Refresh], Sync or taking a lock. Other clients see its writes after its Sync or Close.
//
// A client that cannot reach the cluster for a minute loses its session. Its locks are then released, its delayed
// writes are rejected, and each file that it was writing keeps the length of the last Sync or acknowledged WriteAt.
// Write syncs automatically every 256 MiB. When Write fails, the file ends at or before the first byte that was lost.
//
// [Client.Trash] restores removed files, [Client.Quotas] limits directories, and [Client.Sessions] lists and evicts clients.
//
// # Permissions
//
// Modes and owners apply to the user and groups of the process, as on a mount. A refusal matches fs.ErrPermission. Root
// is exempt, and so is a certificate with the role admin. Opening a file for writing clears its setuid and setgid bits.
// Lists of quotas, open files and damaged files end a path with "..." at a directory that the user may not list.
//
// The client makes these checks, so they prevent accidents but do not stop a modified program. Only roles do that.
//
// # Limits
//
// File names are limited to 255 bytes and paths to 4096. A [Client] is safe for concurrent use, as are a [File]'s ReadAt
// and WriteAt; its other methods are not.
package ark
