package slow

// required are disconnects without which a lock could have two holders.
type required struct {
	clients []string // each is excused once, or once for each outage
	reason  string
}

// requiredDisconnects lists them by cell.
var requiredDisconnects = map[string]required{}
