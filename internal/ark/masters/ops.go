package masters

import (
	"gopherwood/internal/ark/topology"
	"gopherwood/internal/ark/wire"
)

// operation is all that the metadata servers know about one wire.Op.
type operation struct {
	from  sender
	level uint16 // the feature level that introduced it; some fields of a command need a higher one, see levelOf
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
)

// operations has a row for every wire.Op. The handlers of each group are in the file that it names.
//
// A new operation needs a new feature level (topology/level.go), unless the highest one is unreleased: a server halts
// at a command that it does not know. A new field of wire.Command also needs a case in levelOfFields.
var operations = map[wire.Op]operation{
	// ops_sessions.go
	wire.OpOpenSession:     {fromAnyone, initial, nil, txn.openSession, noFiles},
	wire.OpKeepAlive:       {fromSession, initial, nil, txn.keepAlive, noFiles},
	wire.OpUpdateOpenFiles: {fromSession, posix, checkOpenFiles, txn.updateOpenFiles, usesFiles},
	wire.OpCloseSession:    {fromSession | fromLeader, initial, nil, txn.closeSession, noFiles},

	// ops_paths.go: names, by path
	wire.OpMkdir:      {fromSession, initial, checkPath, txn.mkdir, addsFiles},
	wire.OpCreate:     {fromSession, initial, checkPath, txn.create, addsFiles},
	wire.OpCreateTemp: {fromSession, initial, nil, txn.createTemp, addsFiles},
	wire.OpLinkTemp:   {fromSession, initial, checkPath, txn.linkTemp, changesFiles},
	wire.OpMknod:      {fromSession, integrity, checkMknod, txn.mknod, addsFiles},
	wire.OpLink:       {fromSession, integrity, checkLink, txn.link, addsFiles},
	wire.OpRemove:     {fromSession, initial, checkPath, txn.remove, changesFiles},
	wire.OpRename:     {fromSession, initial, checkRename, txn.rename, changesFiles},

	// ops_entries.go: names, by directory and entry
	wire.OpCreateAt: {fromSession, posix, checkCreateAt, txn.createAt, addsFiles},
	wire.OpLinkAt:   {fromSession, posix, checkSizes, txn.linkAt, addsFiles},
	wire.OpUnlinkAt: {fromSession, posix, checkSizes, txn.unlinkAt, changesFiles},
	wire.OpRenameAt: {fromSession, posix, checkSizes, txn.renameAt, changesFiles},

	// ops_contents.go
	wire.OpOpen:            {fromSession, initial, checkOpen, txn.open, changesFiles},
	wire.OpExtend:          {fromSession, initial, nil, txn.extend, changesFiles},
	wire.OpClose:           {fromSession, initial, nil, txn.close, changesFiles},
	wire.OpSync:            {fromSession | fromBatch, posix, checkSizes, txn.sync, changesFiles},
	wire.OpReserveAppend:   {fromSession, posix, checkSizes, txn.reserveAppend, changesFiles},
	wire.OpTruncate:        {fromSession, posix, checkSizes, txn.truncate, changesFiles},
	wire.OpDiscardUnsynced: {fromSession, buffered, checkSizes, txn.discardUnsynced, changesFiles},
	wire.OpFinishTruncate:  {fromSession | fromLeader, posix, checkSizes, txn.finishTruncate, changesFiles},
	wire.OpRecoverLength:   {fromSession | fromLeader, posix, checkSizes, txn.recoverLength, changesFiles},

	// ops_inline.go
	wire.OpWriteInline: {fromSession | fromBatch, small, checkWriteInline, txn.writeInline, changesFiles},
	wire.OpBeginMove:   {fromLeader, small, nil, txn.beginMove, noFiles},
	wire.OpFinishMove:  {fromLeader, small, nil, txn.finishMove, usesFiles},

	// ops_delegations.go; wire.OpBatch is in ops_batch.go
	wire.OpDeferredCreate: {fromBatch, small, checkSizes, txn.deferredCreate, changesFiles},
	wire.OpDeferredUnlink: {fromBatch, small, checkSizes, txn.deferredUnlink, changesFiles},
	wire.OpRelease:        {fromBatch, small, checkRelease, txn.release, noFiles},
	wire.OpRecall:         {fromLeader, small, nil, txn.recall, noFiles},
	wire.OpRevoke:         {fromLeader, small, nil, txn.revoke, noFiles},

	// ops_attributes.go
	wire.OpSetAttr:     {fromSession, integrity, checkSubject, txn.setAttr, changesFiles},
	wire.OpSetXattr:    {fromSession, posix, checkSizes, txn.setXattr, addsFiles},
	wire.OpRemoveXattr: {fromSession, posix, checkSizes, txn.removeXattr, changesFiles},

	// ops_locks.go
	wire.OpSetLock: {fromSession, posix, checkLock, txn.setLock, usesFiles},

	// ops_gc.go
	wire.OpPurgeDir:     {fromLeader, initial, nil, txn.purgeDir, noFiles},
	wire.OpMarkForGC:    {fromLeader, posix, nil, txn.markForGC, noFiles},
	wire.OpDeleteInodes: {fromLeader, initial, nil, txn.deleteInodes, noFiles},

	// ops_cluster.go
	wire.OpRegisterServer: {fromAnyone, initial, checkRegisterServer, txn.registerServer, noFiles},
	wire.OpBootstrap:      {fromLeader, initial, nil, txn.bootstrap, noFiles},
	wire.OpCreateTables:   {fromLeader, initial, nil, txn.createTables, noFiles},
	wire.OpAddTables:      {fromLeader, elastic, nil, txn.addTables, noFiles},
	wire.OpUpdateChain:    {fromLeader, initial, nil, txn.updateChain, noFiles},
	wire.OpUpdateChains:   {fromLeader, elastic, nil, txn.updateChains, noFiles},
	wire.OpConfigure:      {fromLeader, elastic, nil, txn.configure, noFiles},
	wire.OpReserveTime:    {fromLeader, initial, nil, txn.reserveTime, noFiles},
	wire.OpExtendLeases:   {fromLeader, integrity, nil, txn.extendLeases, noFiles},
	wire.OpUpgrade:        {fromLeader, integrity, nil, txn.upgrade, noFiles},

	// ops_recovery.go
	wire.OpNewEpoch:         {fromLeader, integrity, nil, txn.newEpoch, noFiles},
	wire.OpSetWatermarks:    {fromLeader, integrity, nil, txn.setWatermarks, noFiles},
	wire.OpRecordWritten:    {fromLeader, integrity, nil, txn.recordWritten, noFiles},
	wire.OpRecordOrphans:    {fromLeader, integrity, nil, txn.recordOrphans, noFiles},
	wire.OpAdoptOrphans:     {fromLeader, integrity, nil, txn.adoptOrphans, noFiles},
	wire.OpInvalidateCaches: {fromLeader, buffered, nil, txn.invalidateCaches, noFiles},
}
