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

// KindName is a virtual child of each container and TTL znode, which only getData finds. Its value is the znode's kind
// and its TTL in milliseconds, as two numbers: a Stat does not show those.
const KindName = "zookeeper_kind"
