package krb5

import "time"

const (
	// MaxSkew is how far a client's clock may be from this server's (clockskew of krb5.conf has this default, and can lower it).
	MaxSkew = 5 * time.Minute

	// maxReplays bounds the authenticators remembered, some 50 bytes each, for twice MaxSkew. Beyond it clients are refused until some are forgotten.
	maxReplays = 1 << 20

	// kdcPause is the least time between two requests for one service's ticket.
	kdcPause = 2 * time.Second

	// maxConfBytes bounds each file of a krb5.conf, and maxIncludeDepth how they include each other.
	maxConfBytes    = 1 << 20
	maxIncludeDepth = 8

	// maxListedPrincipals bounds those of a keytab that an error names.
	maxListedPrincipals = 8

	// maxAssumedVersion is the highest key version at the KDC for which a keytab with another version can log in.
	maxAssumedVersion = 1024

	// maxKeytabBytes bounds a keytab.
	maxKeytabBytes = 1 << 20
)
