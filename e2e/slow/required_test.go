package slow

// required are disconnects without which a lock could have two holders.
type required struct {
	clients []string // each is excused once, or once for each outage
	reason  string
}

// requiredDisconnects lists them by cell.
var requiredDisconnects = map[string]required{
	"outage-5s-all": {
		[]string{"idle-leader", "idle-follower1", "idle-follower2"},
		"a server cannot tell an outage from its own isolation, so it must stop answering; it closes the connection " +
			"after half of the session timeout of 10 s, so that the client can fail over before its locks pass on",
	},
}
