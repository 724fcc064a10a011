package state

import "gopherwood/internal/ark/common/wire"

// operation is all that the metadata servers know about one wire.Op.
type operation struct {
	from sender
	role wire.Role // that a sender needs
	// validate checks a command from outside before it is logged, beyond the checks that all commands get; nil: no further checks.
	validate func(*wire.Command) error
	apply    func(txn, *wire.Command) *wire.Result
	effect   effect
}

// sender says who may send an operation.
type sender uint8

const (
	fromSession sender = 1 << iota // a client, within its session
	fromAnyone                     // a client or a storage server, without a session
	fromLeader                     // a metadata server itself, usually the leader; never accepted from the network
	fromBatch                      // a client, as a part of wire.OpBatch
)

// effect says what an operation does to files. Each includes those before it.
type effect uint8

const (
	noFiles effect = iota
	// usesFiles advances the clock that orders writes and backups, see txn.noteUse.
	usesFiles
	// changesFiles counts in lineage.Changes.
	changesFiles
	// addsFiles is refused while the metadata servers' disks are full. Renames and reports of written data are not, because
	// programs need them to finish.
	addsFiles
)

const (
	reader = wire.RoleReader
	writer = wire.RoleWriter
	admin  = wire.RoleAdmin
	server = wire.RoleServer
)

// operations has a row for every wire.Op. The handlers of each group are in the file that it names.
//
// A new operation needs a new feature level (topology/level.go), unless the highest one is unreleased: a server halts
// at a command that it does not know. It gets a case in wire.Command.NeededLevel, and so does a new field.
var operations = map[wire.Op]operation{
	// ops_sessions.go
	wire.OpOpenSession:     {fromAnyone, reader, nil, txn.openSession, noFiles},
	wire.OpKeepAlive:       {fromSession, reader, nil, txn.keepAlive, noFiles},
	wire.OpUpdateOpenFiles: {fromSession, reader, checkOpenFiles, txn.updateOpenFiles, usesFiles},
	wire.OpCloseSession:    {fromSession | fromLeader, reader, nil, txn.closeSession, noFiles},
	wire.OpEvict:           {fromSession, admin, nil, txn.evict, noFiles},

	// ops_paths.go: names, by path
	wire.OpMkdir:      {fromSession, writer, checkPath, txn.mkdir, addsFiles},
	wire.OpCreate:     {fromSession, writer, checkPath, txn.create, addsFiles},
	wire.OpCreateTemp: {fromSession, writer, nil, txn.create, addsFiles},
	wire.OpLinkTemp:   {fromSession, writer, checkPath, txn.linkTemp, changesFiles},
	wire.OpMknod:      {fromSession, writer, checkMknod, txn.mknod, addsFiles},
	wire.OpLink:       {fromSession, writer, checkLink, txn.link, addsFiles},
	wire.OpRemove:     {fromSession, writer, checkPath, txn.remove, changesFiles},
	wire.OpRename:     {fromSession, writer, checkRename, txn.rename, changesFiles},

	// ops_entries.go: names, by directory and entry
	wire.OpCreateAt: {fromSession, writer, checkCreateAt, txn.createAt, addsFiles},
	wire.OpLinkAt:   {fromSession, writer, checkSizes, txn.linkAt, addsFiles},
	wire.OpUnlinkAt: {fromSession, writer, checkSizes, txn.unlinkAt, changesFiles},
	wire.OpRenameAt: {fromSession, writer, checkSizes, txn.renameAt, changesFiles},

	// ops_contents.go
	wire.OpOpen:            {fromSession, writer, checkOpen, txn.open, changesFiles},
	wire.OpSync:            {fromSession | fromBatch, writer, checkSizes, txn.sync, changesFiles},
	wire.OpReserveAppend:   {fromSession, writer, checkSizes, txn.reserveAppend, changesFiles},
	wire.OpTruncate:        {fromSession, writer, checkSizes, txn.truncate, changesFiles},
	wire.OpDiscardUnsynced: {fromSession, writer, checkSizes, txn.discardUnsynced, changesFiles},
	wire.OpFinishTruncate:  {fromSession | fromLeader, writer, checkSizes, txn.finishTruncate, changesFiles},
	wire.OpRecoverLength:   {fromSession | fromLeader, writer, checkSizes, txn.recoverLength, changesFiles},

	// ops_inline.go
	wire.OpWriteInline: {fromSession | fromBatch, writer, checkWriteInline, txn.writeInline, changesFiles},
	wire.OpBeginMove:   {fromLeader, server, nil, txn.beginMove, noFiles},
	wire.OpFinishMove:  {fromLeader, server, nil, txn.finishMove, usesFiles},

	// ops_delegations.go; wire.OpBatch is in ops_batch.go
	wire.OpDeferredCreate: {fromBatch, writer, checkSizes, txn.deferredCreate, changesFiles},
	wire.OpDeferredUnlink: {fromBatch, writer, checkSizes, txn.deferredUnlink, changesFiles},
	wire.OpRelease:        {fromBatch, writer, checkRelease, txn.release, noFiles},
	wire.OpRecall:         {fromLeader, server, nil, txn.recall, noFiles},
	wire.OpRevoke:         {fromLeader, server, nil, txn.revoke, noFiles},

	// ops_attributes.go
	wire.OpSetAttr:     {fromSession, writer, checkSubject, txn.setAttr, changesFiles},
	wire.OpSetXattr:    {fromSession, writer, checkSizes, txn.setXattr, addsFiles},
	wire.OpRemoveXattr: {fromSession, writer, checkSizes, txn.removeXattr, changesFiles},

	// ops_locks.go
	wire.OpSetLock:     {fromSession, reader, checkLock, txn.setLock, usesFiles},
	wire.OpClaimMapped: {fromSession, writer, nil, txn.claimMapped, noFiles},

	// ops_leases.go
	wire.OpUpdateLeases: {fromSession, reader, checkLeases, txn.updateLeases, noFiles},
	wire.OpRevokeLeases: {fromLeader, server, nil, txn.revokeLeases, noFiles},

	// ops_quotas.go
	wire.OpSetQuota: {fromSession, admin, checkSetQuota, txn.setQuota, changesFiles},
	wire.OpCount:    {fromLeader, server, nil, txn.count, noFiles},
	wire.OpNameDirs: {fromLeader, server, nil, txn.nameDirs, noFiles},

	// ops_snapshots.go
	wire.OpBeginCopy:    {fromSession, writer, checkSizes, txn.beginCopy, addsFiles},
	wire.OpContinueCopy: {fromSession, writer, checkSizes, txn.continueCopy, addsFiles},
	wire.OpUnshare:      {fromSession, writer, nil, txn.unshare, changesFiles},

	// ops_caches.go
	wire.OpSetCache:   {fromSession, writer, checkSetCache, txn.setCache, changesFiles},
	wire.OpEvictFiles: {fromLeader, server, nil, txn.evictFiles, noFiles},

	// ops_trash.go
	wire.OpRestore:   {fromSession | fromLeader, writer, checkItems, txn.restore, changesFiles},
	wire.OpDropTrash: {fromSession | fromLeader, admin, checkItems, txn.dropTrash, noFiles},

	// ops_gc.go
	wire.OpPurgeDir:     {fromLeader, server, nil, txn.purgeDir, noFiles},
	wire.OpMarkForGC:    {fromLeader, server, nil, txn.markForGC, noFiles},
	wire.OpDeleteInodes: {fromLeader, server, nil, txn.deleteInodes, noFiles},

	// ops_cluster.go
	wire.OpRegisterServer: {fromAnyone | fromLeader, server, checkRegisterServer, txn.registerServer, noFiles},
	wire.OpBootstrap:      {fromLeader, server, nil, txn.bootstrap, noFiles},
	wire.OpAddTables:      {fromLeader, server, nil, txn.addTables, noFiles},
	wire.OpStripe:         {fromLeader, server, nil, txn.stripe, noFiles},
	wire.OpUpdateChains:   {fromLeader, server, nil, txn.updateChains, noFiles},
	wire.OpConfigure:      {fromLeader, server, nil, txn.configure, noFiles},
	wire.OpReserveTime:    {fromLeader, server, nil, txn.reserveTime, noFiles},
	wire.OpExtendLeases:   {fromLeader, server, nil, txn.extendLeases, noFiles},
	wire.OpUpgrade:        {fromLeader, server, nil, txn.upgrade, noFiles},

	// ops_recovery.go
	wire.OpNewEpoch:         {fromLeader, server, nil, txn.newEpoch, noFiles},
	wire.OpSetWatermarks:    {fromLeader, server, nil, txn.setWatermarks, noFiles},
	wire.OpRecordWritten:    {fromLeader, server, nil, txn.recordWritten, noFiles},
	wire.OpRecordOrphans:    {fromLeader, server, nil, txn.recordOrphans, noFiles},
	wire.OpAdoptOrphans:     {fromLeader, server, nil, txn.adoptOrphans, noFiles},
	wire.OpInvalidateCaches: {fromLeader, server, nil, txn.invalidateCaches, noFiles},
	wire.OpRecordCheck:      {fromLeader, server, nil, txn.recordCheck, noFiles},

	// oldlog.go
	wire.OpExtend:       {fromSession, writer, nil, txn.extend, changesFiles},
	wire.OpClose:        {fromSession, writer, nil, txn.extend, changesFiles},
	wire.OpCreateTables: {fromLeader, server, nil, txn.createTables, noFiles},
	wire.OpUpdateChain:  {fromLeader, server, nil, txn.updateChain, noFiles},
}
