package wire

// QuotaEnforcementPath is a virtual znode that only getData finds. It says which hard quotas the server enforces.
const QuotaEnforcementPath = "/zookeeper/enforceQuota"

// The values of QuotaEnforcementPath.
const (
	EnforceAllQuotas    = "true"
	EnforceNoQuotas     = "false"
	EnforceMarkedQuotas = "marked"
	EnforceAsZooKeeper  = "zookeeper" // it decides, as the server is following it
)

// QuotaMark is the figure in a quota's limits that is 1 if its hard limits apply without enforceQuota=true. ZooKeeper
// keeps and ignores figures that it does not know (StatsTrack).
const QuotaMark = "enforce"
