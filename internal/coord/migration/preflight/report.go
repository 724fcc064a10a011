// Package preflight tests, on a new server, what a cutover is about to use: the network between that server and each
// ZooKeeper in both directions, and ZooKeeper's data against the server's limits. Package cutover asks every member for
// its Report, and adds what only the operator's credentials and files can show.
package preflight

// Severity is what a Finding means for the step.
type Severity string

// The severities.
const (
	Error      Severity = "error"      // the step is refused
	Warning    Severity = "warning"    // the step works, with a consequence
	Unverified Severity = "unverified" // it could not be tested
)

// Finding is the outcome of a test that did not pass.
type Finding struct {
	Severity Severity `json:"severity"`
	Text     string   `json:"text"`
	Remedy   string   `json:"remedy,omitempty"`
}

// Report is one server's response to POST /migration/preflight.
type Report struct {
	Server   uint64    `json:"server"`
	Findings []Finding `json:"findings"`
	Settings Settings  `json:"settings"`
}

// Settings are those of a new server that have to agree with ZooKeeper's.
type Settings struct {
	SkipACL      bool  `json:"skipACL"`
	MaxBuffer    int   `json:"maxBuffer"` // jute.maxbuffer
	MinSessionMs int32 `json:"minSessionTimeout"`
	MaxSessionMs int32 `json:"maxSessionTimeout"`
	MaxPerIP     int   `json:"maxClientCnxns"` // 0: no limit
	SuperUser    bool  `json:"superUser"`      // a superDigest is set
	SASL         bool  `json:"sasl"`           // clients can authenticate with SASL
	TLS          bool  `json:"tls"`            // clients can connect with TLS
	EnforceQuota bool  `json:"enforceQuota"`
	InitMs       int64 `json:"initTimeout"` // initLimit × tickTime, which standby servers get to load a snapshot
}
