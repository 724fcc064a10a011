package server

import "gopherwood/zk"

// class is what a connection does with a request.
type class uint8

const (
	classUnknown  class = iota // answered UNIMPLEMENTED, then closed
	classWrite                 // proposed; answered when it was applied here
	classRead                  // executed here, under the tree's lock
	classSync                  // answered when this server has caught up
	classAuth                  // changes the connection at once
	classReconfig              // answered when the leader has changed the ensemble
)

// opInfo is all that the server knows of an operation, apart from the code that executes it.
type opInfo struct {
	class  class
	last   string // its name in cons (FinalRequestProcessor's lastOp)
	metric string
	traits traits
}

// traits are the properties of an operation that its class does not tell.
type traits uint8

const (
	showsTree   traits = 1 << iota // a read that shows what others have written
	shortReply                     // a read whose reply needs no forecast
	hasNoPath                      // its record does not begin with a path
	returnsPath                    // the reply to a write has the created path
	returnsStat                    // and then the znode's Stat
)

func (t traits) of(op zk.OpCode) bool { return opTable[slotOf(op)].traits&t != 0 }

// opSlots is the length of a table of all operations by slotOf.
const opSlots = 128

// opTable has the operations that clients may send, by slotOf. check alone is not among them.
var opTable = [opSlots]opInfo{
	zk.OpCreate:               {classWrite, "CREA", "create", returnsPath},
	zk.OpDelete:               {classWrite, "DELE", "delete", 0},
	zk.OpExists:               {classRead, "EXIS", "exists", showsTree | shortReply},
	zk.OpGetData:              {classRead, "GETD", "get_data", showsTree},
	zk.OpSetData:              {classWrite, "SETD", "set_data", returnsStat},
	zk.OpGetACL:               {classRead, "GETA", "get_acl", showsTree},
	zk.OpSetACL:               {classWrite, "SETA", "set_acl", returnsStat},
	zk.OpGetChildren:          {classRead, "GETC", "get_children", showsTree},
	zk.OpSync:                 {classSync, "SYNC", "sync", 0},
	zk.OpReconfig:             {classReconfig, "RECO", "reconfig", 0},
	zk.OpPing:                 {classRead, "PING", "ping", shortReply | hasNoPath},
	zk.OpGetChildren2:         {classRead, "GETC", "get_children2", showsTree},
	zk.OpMulti:                {classWrite, "MULT", "multi", 0},
	zk.OpCreate2:              {classWrite, "CREA", "create2", returnsPath | returnsStat},
	zk.OpCheckWatches:         {classRead, "CHKW", "check_watches", shortReply},
	zk.OpRemoveWatches:        {classRead, "REMW", "remove_watches", shortReply},
	zk.OpCreateContainer:      {classWrite, "CREA", "create_container", returnsPath | returnsStat},
	zk.OpCreateTTL:            {classWrite, "CREA", "create_ttl", returnsPath | returnsStat},
	zk.OpMultiRead:            {classRead, "MLTR", "multi_read", showsTree},
	zk.OpAuth:                 {classAuth, "AUTH", "auth", hasNoPath},
	zk.OpSASL:                 {classAuth, "SASL", "sasl", hasNoPath},
	zk.OpSetWatches:           {classRead, "SETW", "set_watches", hasNoPath},
	zk.OpGetEphemerals:        {classRead, "GETE", "get_ephemerals", showsTree},
	zk.OpGetAllChildrenNumber: {classRead, "GETACN", "get_all_children_number", showsTree},
	zk.OpSetWatches2:          {classRead, "STW2", "set_watches2", hasNoPath},
	zk.OpAddWatch:             {classRead, "ADDW", "add_watch", shortReply},
	zk.OpWhoAmI:               {classRead, "HOMI", "who_am_i", hasNoPath},
	slotFilteredList:          {classRead, "FLST", "filtered_list", showsTree},
	slotCheckNotExists:        {classRead, "CHNE", "check_not_exists", showsTree | shortReply},
	slotCreateIfNotExists:     {classWrite, "CINE", "create_if_not_exists", returnsPath},
	slotRemoveRecursive:       {classWrite, "RMRE", "remove_recursive", 0},
	slotCloseSession:          {classWrite, "CLOS", "close_session", hasNoPath},
	slotCreateSession:         {classUnknown, "SESS", "create_session", 0},
}

// The session operations have negative codes: they are counted in slots that no operation has.
const (
	slotCloseSession  = opSlots - 1
	slotCreateSession = opSlots - 2
	slotUnknown       = 0
)

// So are Keeper's, whose codes are too high.
const (
	slotFilteredList = opSlots - 6 + iota
	slotCheckNotExists
	slotCreateIfNotExists
	slotRemoveRecursive
)

// isKeeperOp says whether an operation is one of those.
func isKeeperOp(op zk.OpCode) bool { return op >= zk.OpFilteredList && op <= zk.OpRemoveRecursive }

// slotOf is an operation's place in tables.
func slotOf(op zk.OpCode) int {
	switch {
	case op == zk.OpCloseSession:
		return slotCloseSession
	case op == zk.OpCreateSession:
		return slotCreateSession
	case op > 0 && op < slotFilteredList:
		return int(op)
	case isKeeperOp(op):
		return slotFilteredList + int(op-zk.OpFilteredList)
	}
	return slotUnknown
}

// classOf is what to do with a request of this type. For Keeper's, see keeper.classOf.
func classOf(op zk.OpCode) class {
	if isKeeperOp(op) {
		return classUnknown
	}
	return opTable[slotOf(op)].class
}
