package admincmd

import "time"

const (
	// blockPoll is how often block looks whether the sessions have gone.
	blockPoll = 50 * time.Millisecond

	// rebalance tolerates a server with a rebalanceSlack-th more than the average. It gives up after rebalancePatience
	// rounds in which clients stay away, or when it has closed rebalanceTries connections for each that was too many.
	rebalanceRound    = time.Second
	rebalanceSlack    = 20
	rebalancePatience = 15
	rebalanceTries    = 8
)
