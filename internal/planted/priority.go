package planted

// Bugs of leader priorities.
const (
	PriorityAtAnyCost   Bug = "priority-at-any-cost"  // a leader gives way to a higher priority, however slow that server is
	TieBreakerCampaigns Bug = "tie-breaker-campaigns" // a voter with a negative priority campaigns like any other
)

// Priority lists them.
func Priority() []Bug { return []Bug{PriorityAtAnyCost, TieBreakerCampaigns} }
