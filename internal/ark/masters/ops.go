package masters

import (
	"gopherwood/internal/ark/topology"
	"gopherwood/internal/ark/wire"
)

// operation is all that the metadata servers know about one wire.Op.
type operation struct {
	from  sender
	role  wire.Role // that a sender needs
	level uint16    // the feature level that introduced it; some fields of a command need a higher one, see levelOf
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
	initial   = topology.LevelInitial
	integrity = topology.LevelIntegrity
	elastic   = topology.LevelElastic
	posix     = topology.LevelPOSIX
	buffered  = topology.LevelBuffered
	small     = topology.LevelSmallFiles
	sharing   = topology.LevelSharing
	recovery  = topology.LevelRecovery
	striping  = topology.LevelStriping
	leasing   = topology.LevelLeases

	reader = wire.RoleReader
	writer = wire.RoleWriter
	admin  = wire.RoleAdmin
	server = wire.RoleServer
)

// operations has a row for every wire.Op. The handlers of each group are in the file that it names.
//
// A new operation needs a new feature level (topology/level.go), unless the highest one is unreleased: a server halts
// at a command that it does not know. A new field of wire.Command also needs a case in levelOfFields.
var operations = map[wire.Op]operation{
	// ops_sessions.go
	wire.OpOpenSession:     {fromAnyone, reader, initial, nil, txn.openSession, noFiles},
	wire.OpKeepAlive:       {fromSession, reader, initial, nil, txn.keepAlive, noFiles},
	wire.OpUpdateOpenFiles: {fromSession, reader, posix, checkOpenFiles, txn.updateOpenFiles, usesFiles},
	wire.OpCloseSession:    {fromSession | fromLeader, reader, initial, nil, txn.closeSession, noFiles},
	wire.OpEvict:           {fromSession, admin, sharing, nil, txn.evict, noFiles},

	// ops_paths.go: names, by path
	wire.OpMkdir:      {fromSession, writer, initial, checkPath, txn.mkdir, addsFiles},
	wire.OpCreate:     {fromSession, writer, initial, checkPath, txn.create, addsFiles},
	wire.OpCreateTemp: {fromSession, writer, initial, nil, txn.createTemp, addsFiles},
	wire.OpLinkTemp:   {fromSession, writer, initial, checkPath, txn.linkTemp, changesFiles},
	wire.OpMknod:      {fromSession, writer, integrity, checkMknod, txn.mknod, addsFiles},
	wire.OpLink:       {fromSession, writer, integrity, checkLink, txn.link, addsFiles},
	wire.OpRemove:     {fromSession, writer, initial, checkPath, txn.remove, changesFiles},
	wire.OpRename:     {fromSession, writer, initial, checkRename, txn.rename, changesFiles},

	// ops_entries.go: names, by directory and entry
	wire.OpCreateAt: {fromSession, writer, posix, checkCreateAt, txn.createAt, addsFiles},
	wire.OpLinkAt:   {fromSession, writer, posix, checkSizes, txn.linkAt, addsFiles},
	wire.OpUnlinkAt: {fromSession, writer, posix, checkSizes, txn.unlinkAt, changesFiles},
	wire.OpRenameAt: {fromSession, writer, posix, checkSizes, txn.renameAt, changesFiles},

	// ops_contents.go
	wire.OpOpen:            {fromSession, writer, initial, checkOpen, txn.open, changesFiles},
	wire.OpExtend:          {fromSession, writer, initial, nil, txn.extend, changesFiles},
	wire.OpClose:           {fromSession, writer, initial, nil, txn.close, changesFiles},
	wire.OpSync:            {fromSession | fromBatch, writer, posix, checkSizes, txn.sync, changesFiles},
	wire.OpReserveAppend:   {fromSession, writer, posix, checkSizes, txn.reserveAppend, changesFiles},
	wire.OpTruncate:        {fromSession, writer, posix, checkSizes, txn.truncate, changesFiles},
	wire.OpDiscardUnsynced: {fromSession, writer, buffered, checkSizes, txn.discardUnsynced, changesFiles},
	wire.OpFinishTruncate:  {fromSession | fromLeader, writer, posix, checkSizes, txn.finishTruncate, changesFiles},
	wire.OpRecoverLength:   {fromSession | fromLeader, writer, posix, checkSizes, txn.recoverLength, changesFiles},

	// ops_inline.go
	wire.OpWriteInline: {fromSession | fromBatch, writer, small, checkWriteInline, txn.writeInline, changesFiles},
	wire.OpBeginMove:   {fromLeader, server, small, nil, txn.beginMove, noFiles},
	wire.OpFinishMove:  {fromLeader, server, small, nil, txn.finishMove, usesFiles},

	// ops_delegations.go; wire.OpBatch is in ops_batch.go
	wire.OpDeferredCreate: {fromBatch, writer, small, checkSizes, txn.deferredCreate, changesFiles},
	wire.OpDeferredUnlink: {fromBatch, writer, small, checkSizes, txn.deferredUnlink, changesFiles},
	wire.OpRelease:        {fromBatch, writer, small, checkRelease, txn.release, noFiles},
	wire.OpRecall:         {fromLeader, server, small, nil, txn.recall, noFiles},
	wire.OpRevoke:         {fromLeader, server, small, nil, txn.revoke, noFiles},

	// ops_attributes.go
	wire.OpSetAttr:     {fromSession, writer, integrity, checkSubject, txn.setAttr, changesFiles},
	wire.OpSetXattr:    {fromSession, writer, posix, checkSizes, txn.setXattr, addsFiles},
	wire.OpRemoveXattr: {fromSession, writer, posix, checkSizes, txn.removeXattr, changesFiles},

	// ops_locks.go
	wire.OpSetLock:     {fromSession, reader, posix, checkLock, txn.setLock, usesFiles},
	wire.OpClaimMapped: {fromSession, writer, leasing, nil, txn.claimMapped, noFiles},

	// ops_leases.go
	wire.OpUpdateLeases: {fromSession, reader, leasing, checkLeases, txn.updateLeases, noFiles},
	wire.OpRevokeLeases: {fromLeader, server, leasing, nil, txn.revokeLeases, noFiles},

	// ops_quotas.go
	wire.OpSetQuota: {fromSession, admin, sharing, checkSetQuota, txn.setQuota, changesFiles},
	wire.OpCount:    {fromLeader, server, sharing, nil, txn.count, noFiles},
	wire.OpNameDirs: {fromLeader, server, sharing, nil, txn.nameDirs, noFiles},

	// ops_trash.go
	wire.OpRestore:   {fromSession | fromLeader, writer, sharing, checkItems, txn.restore, changesFiles},
	wire.OpDropTrash: {fromSession | fromLeader, admin, sharing, checkItems, txn.dropTrash, noFiles},

	// ops_gc.go
	wire.OpPurgeDir:     {fromLeader, server, initial, nil, txn.purgeDir, noFiles},
	wire.OpMarkForGC:    {fromLeader, server, posix, nil, txn.markForGC, noFiles},
	wire.OpDeleteInodes: {fromLeader, server, initial, nil, txn.deleteInodes, noFiles},

	// ops_cluster.go
	wire.OpRegisterServer: {fromAnyone | fromLeader, server, initial, checkRegisterServer, txn.registerServer, noFiles},
	wire.OpBootstrap:      {fromLeader, server, initial, nil, txn.bootstrap, noFiles},
	wire.OpCreateTables:   {fromLeader, server, initial, nil, txn.createTables, noFiles},
	wire.OpAddTables:      {fromLeader, server, elastic, nil, txn.addTables, noFiles},
	wire.OpStripe:         {fromLeader, server, striping, nil, txn.stripe, noFiles},

	wire.OpUpdateChain:  {fromLeader, server, initial, nil, txn.updateChain, noFiles},
	wire.OpUpdateChains: {fromLeader, server, elastic, nil, txn.updateChains, noFiles},
	wire.OpConfigure:    {fromLeader, server, elastic, nil, txn.configure, noFiles},
	wire.OpReserveTime:  {fromLeader, server, initial, nil, txn.reserveTime, noFiles},
	wire.OpExtendLeases: {fromLeader, server, integrity, nil, txn.extendLeases, noFiles},
	wire.OpUpgrade:      {fromLeader, server, integrity, nil, txn.upgrade, noFiles},

	// ops_recovery.go
	wire.OpNewEpoch:         {fromLeader, server, integrity, nil, txn.newEpoch, noFiles},
	wire.OpSetWatermarks:    {fromLeader, server, integrity, nil, txn.setWatermarks, noFiles},
	wire.OpRecordWritten:    {fromLeader, server, integrity, nil, txn.recordWritten, noFiles},
	wire.OpRecordOrphans:    {fromLeader, server, integrity, nil, txn.recordOrphans, noFiles},
	wire.OpAdoptOrphans:     {fromLeader, server, integrity, nil, txn.adoptOrphans, noFiles},
	wire.OpInvalidateCaches: {fromLeader, server, buffered, nil, txn.invalidateCaches, noFiles},
	wire.OpRecordCheck:      {fromLeader, server, recovery, nil, txn.recordCheck, noFiles},
}
