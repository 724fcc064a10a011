package zk

import "strconv"

// The constants' names in ZooKeeper's source: ZooDefs.OpCode, CreateMode, Watcher.Event.EventType and KeeperState.
var (
	opNames = map[OpCode]string{
		OpNotification:         "notification",
		OpCreate:               "create",
		OpDelete:               "delete",
		OpExists:               "exists",
		OpGetData:              "getData",
		OpSetData:              "setData",
		OpGetACL:               "getACL",
		OpSetACL:               "setACL",
		OpGetChildren:          "getChildren",
		OpSync:                 "sync",
		OpPing:                 "ping",
		OpGetChildren2:         "getChildren2",
		OpCheck:                "check",
		OpMulti:                "multi",
		OpCreate2:              "create2",
		OpReconfig:             "reconfig",
		OpCheckWatches:         "checkWatches",
		OpRemoveWatches:        "removeWatches",
		OpCreateContainer:      "createContainer",
		OpDeleteContainer:      "deleteContainer",
		OpCreateTTL:            "createTTL",
		OpMultiRead:            "multiRead",
		OpAuth:                 "auth",
		OpSetWatches:           "setWatches",
		OpSASL:                 "sasl",
		OpGetEphemerals:        "getEphemerals",
		OpGetAllChildrenNumber: "getAllChildrenNumber",
		OpSetWatches2:          "setWatches2",
		OpAddWatch:             "addWatch",
		OpWhoAmI:               "whoAmI",
		OpFilteredList:         "filteredList",
		OpCheckNotExists:       "checkNotExists",
		OpCreateIfNotExists:    "createIfNotExists",
		OpRemoveRecursive:      "removeRecursive",
		OpCreateSession:        "createSession",
		OpCloseSession:         "closeSession",
		OpError:                "error",
	}
	modeNames = map[CreateMode]string{
		ModePersistent:           "PERSISTENT",
		ModeEphemeral:            "EPHEMERAL",
		ModePersistentSequential: "PERSISTENT_SEQUENTIAL",
		ModeEphemeralSequential:  "EPHEMERAL_SEQUENTIAL",
		ModeContainer:            "CONTAINER",
		ModeTTL:                  "PERSISTENT_WITH_TTL",
		ModeTTLSequential:        "PERSISTENT_SEQUENTIAL_WITH_TTL",
	}
	eventNames = map[EventType]string{
		EventNone:                   "None",
		EventNodeCreated:            "NodeCreated",
		EventNodeDeleted:            "NodeDeleted",
		EventNodeDataChanged:        "NodeDataChanged",
		EventNodeChildrenChanged:    "NodeChildrenChanged",
		EventDataWatchRemoved:       "DataWatchRemoved",
		EventChildWatchRemoved:      "ChildWatchRemoved",
		EventPersistentWatchRemoved: "PersistentWatchRemoved",
	}
	stateNames = map[KeeperState]string{
		StateDisconnected:      "Disconnected",
		StateSyncConnected:     "SyncConnected",
		StateAuthFailed:        "AuthFailed",
		StateConnectedReadOnly: "ConnectedReadOnly",
		StateSASLAuthenticated: "SaslAuthenticated",
		StateClosed:            "Closed",
		StateExpired:           "Expired",
	}
)

// String is ZooKeeper's name of the operation, as in "getData".
func (o OpCode) String() string { return nameOf(opNames, o, "OpCode") }

// String is ZooKeeper's name of the mode, as in "PERSISTENT_SEQUENTIAL".
func (m CreateMode) String() string { return nameOf(modeNames, m, "CreateMode") }

// String is ZooKeeper's name of the event type, as in "NodeCreated".
func (t EventType) String() string { return nameOf(eventNames, t, "EventType") }

// String is ZooKeeper's name of the state, as in "SyncConnected".
func (s KeeperState) String() string { return nameOf(stateNames, s, "KeeperState") }

// nameOf is the name of v, or its type and number, as in "EventType(9)".
func nameOf[T ~int32](names map[T]string, v T, typ string) string {
	if name, ok := names[v]; ok {
		return name
	}
	return typ + "(" + strconv.Itoa(int(v)) + ")"
}
