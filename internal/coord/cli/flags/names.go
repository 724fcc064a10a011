package flags

import (
	"strings"
	"time"

	"github.com/spf13/pflag"

	"gopherwood/internal/coord/discovery/catalog"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/zk"
)

const (
	// defaultDNSTTL is what resolvers remember for so long that most lookups end there, and dead servers are soon forgotten.
	defaultDNSTTL = 5 * time.Second
	// defaultMaxStale is the default lifetime of Patroni's leader lock.
	defaultMaxStale = 30 * time.Second
)

// Names say which services have names, and where they are told.
type Names struct {
	Subtrees string
	Port     int
	Host     string
	Zones    string
	TTL      time.Duration
	MaxStale time.Duration
}

// Flags adds the flags to a command.
func (n *Names) Flags(f *pflag.FlagSet) {
	f.StringVar(&n.Subtrees, "names", "", `subtrees to publish over DNS and under /names on the admin port, such as
/services,/staging/services=staging; the label after = is appended to their service names (default with
--dns-port: `+catalog.DefaultSubtrees+")")
	f.IntVar(&n.Port, "dns-port", 0, "DNS port (UDP and TCP), such as 8600; 0 disables DNS")
	f.StringVar(&n.Host, "dns-address", "", "address to bind the DNS port to (default: all interfaces)")
	f.StringVar(&n.Zones, "dns-zone", catalog.DefaultZone, "comma-separated DNS zones to serve; a zone named consul also answers Consul-style names")
	cliutil.DurationVar(f, &n.TTL, "dns-ttl", defaultDNSTTL, "TTL of DNS responses")
	cliutil.DurationVar(f, &n.MaxStale, "names-max-stale", defaultMaxStale,
		"time without quorum contact after which role names (such as primary) and the HTTP feeds fail; 0 for no limit")
}

// Roots are the subtrees; none: nothing has a name.
func (n *Names) Roots() ([]catalog.Root, error) {
	text := n.Subtrees
	if text == "" && n.Port != 0 {
		text = catalog.DefaultSubtrees
	}
	var roots []catalog.Root
	for part := range strings.SplitSeq(text, ",") {
		if part = strings.TrimSpace(part); part == "" {
			continue
		}
		path, label, labelled := strings.Cut(part, "=")
		if err := zk.ValidatePath(path); err != nil {
			return nil, cliutil.Usagef("--names: %w", err)
		}
		if labelled && catalog.Label(label) != label {
			return nil, cliutil.Usagef("--names %s: invalid label %q; use lowercase letters, digits and -", part, label)
		}
		roots = append(roots, catalog.Root{Path: path, Label: label})
	}
	return roots, nil
}
