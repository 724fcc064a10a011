package planted

// The bugs of the procedure around a cutover and a rollback.
const (
	RollbackAdoptsStale    Bug = "rollback-adopts-stale"      // after a rollback, any ZooKeeper's snapshot replaces the state
	FenceOff               Bug = "fence-off"                  // old servers that restart with their original configuration are not told of the new one
	FollowIgnoredOnUsedDir Bug = "follow-ignored-on-used-dir" // a server that is to follow serves the data of its own that it has
)

// Cutover returns the bugs that the simulator of the migration procedure has to find.
func Cutover() []Bug { return []Bug{RollbackAdoptsStale, FenceOff, FollowIgnoredOnUsedDir} }
