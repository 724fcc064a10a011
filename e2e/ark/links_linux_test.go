package ark

import (
	"fmt"
	"net/netip"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"gopherwood/ark"
	"gopherwood/e2e/internal/ensemble"
	"gopherwood/e2e/internal/lan"
)

// TestLinks measures which fraction of the servers' network capacity reaches the clients. Every server and client is a
// host with a limited link, so that links are the bottleneck and not CPUs. Without GOPHERWOOD_LINKS it only checks that
// the method works.
func TestLinks(t *testing.T) {
	needFUSE(t)
	plan := linkPlanOf(t)
	results := make(map[[2]string][]float64) // by workload and column
	for round := range plan.rounds {
		for _, column := range plan.columns {
			for _, rows := range plan.groups(column) {
				t.Run(fmt.Sprint(round+1, "/", column, "/", rows[0].name), func(t *testing.T) {
					lab := newLinkLab(t, plan, column)
					for _, w := range rows {
						fraction := w.run(lab)
						fmt.Printf("round %d, %s servers, %s: %.2f\n", round+1, column, w.name, fraction)
						if fraction <= 0 {
							t.Errorf("%s has moved no data", w.name)
						}
						results[[2]string{w.name, column}] = append(results[[2]string{w.name, column}], fraction)
					}
				})
			}
		}
	}
	fmt.Print(plan.table(results))
}

// linkPlan is what to measure.
type linkPlan struct {
	columns        []string // numbers of servers, with a prefix for MooseFS
	rows           *regexp.Regexp
	rounds         int
	clients        int
	fileBytes      int64
	warm, measured time.Duration
}

func linkPlanOf(t *testing.T) linkPlan {
	columns := strings.Fields(os.Getenv("GOPHERWOOD_LINKS"))
	if len(columns) == 0 {
		return linkPlan{[]string{"3"}, regexp.MustCompile("^(tcp|read)$"), 1, 2, 48 << 20, 0, 2 * time.Second}
	}
	rows, err := regexp.Compile(os.Getenv("GOPHERWOOD_LINKS_ROWS"))
	if err != nil {
		t.Fatal(err)
	}
	rounds := setting(t, "GOPHERWOOD_LINKS_ROUNDS", 3)
	return linkPlan{columns, rows, rounds, linkClients, linkFileBytes, linkWarm, linkMeasured}
}

// groups returns the workloads of a column, by the cluster that they share.
func (p linkPlan) groups(column string) (groups [][]linkWorkload) {
	for _, w := range linkWorkloads {
		switch {
		case !p.rows.MatchString(w.name) || (w.heals && (column == "3" || strings.HasPrefix(column, moosePrefix))):
		case w.heals || len(groups) == 0:
			groups = append(groups, []linkWorkload{w})
		default:
			groups[0] = append(groups[0], w)
		}
	}
	return groups
}

// table has the median of each cell, and its range.
func (p linkPlan) table(results map[[2]string][]float64) string {
	heading := strings.ReplaceAll(strings.Join(p.columns, " | "), moosePrefix, "MooseFS, ")
	text := fmt.Sprintf("\n| Servers | %s |\n|---|%s\n", heading, strings.Repeat("---|", len(p.columns)))
	for _, w := range linkWorkloads {
		text += "| " + w.title + " |"
		for _, column := range p.columns {
			if all := slices.Sorted(slices.Values(results[[2]string{w.name, column}])); len(all) > 0 {
				text += fmt.Sprintf(" %.2f (%.2f–%.2f)", all[len(all)/2], all[0], all[len(all)-1])
			}
			text += " |"
		}
		text += "\n"
	}
	return text
}

// linkLab is a file system whose servers and clients have a host each.
type linkLab struct {
	*testing.T
	linkPlan
	network          *lan.LAN
	bridge           *lan.Bridge
	servers, callers []*lan.Host
	mounts           []string // one for each of callers
	rate             int      // of a server's link, in bytes per second

	kill  func(server int) // by index
	fleet *fleet           // nil for MooseFS
	admin *ark.Client
}

func newLinkLab(t *testing.T, plan linkPlan, column string) *linkLab {
	count, moose := strings.CutPrefix(column, moosePrefix)
	n, err := strconv.Atoi(count)
	if err != nil || n < maxMasters || n > linkMaxServers {
		t.Fatalf("GOPHERWOOD_LINKS has %q; want from 3 to %d servers, such as 6 or moosefs-6", column, linkMaxServers)
	}
	l := &linkLab{T: t, linkPlan: plan, rate: linkTotalRate / n}
	if l.network, err = lan.New(1, netip.MustParseAddr("10.73.0.254")); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.network.Close() }) // its processes have ended
	l.servers, l.callers = l.addHosts(1, n), l.addHosts(linkMaxServers+1, plan.clients)
	l.bridge, err = lan.NewBridge(slices.Concat(l.servers, l.callers))
	if err != nil && os.Getenv("GOPHERWOOD_LINKS") == "" {
		t.Skip("this machine can't bridge network namespaces: ", err)
	}
	l.must(err)
	t.Cleanup(func() { l.must(l.bridge.Close()) })
	if moose {
		l.startMooseFS()
	} else {
		l.startArk()
	}
	t.Cleanup(func() { l.limit(0, 0) })
	return l
}

func (l *linkLab) must(err error) {
	if l.Helper(); err != nil {
		l.Fatal(err)
	}
}

func (l *linkLab) addHosts(first, n int) (all []*lan.Host) {
	for i := range n {
		h, err := l.network.Host(netip.AddrFrom4([4]byte{10, 73, 0, byte(first + i)}))
		l.must(err)
		all = append(all, h)
	}
	return all
}

// startArk leaves Raft and heartbeats on the LAN, without a limit: they are negligible on real links, but not on these.
func (l *linkLab) startArk() {
	n := len(l.servers)
	f := &fleet{T: l.T, Ensemble: ensemble.Programs(l.T, n, func(e *ensemble.Ensemble, s *ensemble.Server) []string {
		for i, one := range e.Servers {
			one.Place(l.servers[i])
		}
		return serveArgs(e, s, "--address", l.dataAddr(s), "--listen", fmt.Sprint("0.0.0.0:", s.ClientPort),
			"--wait-for", fmt.Sprint(n), "--scrub-rate", "0")
	})}
	f.start()
	l.fleet, l.admin, l.kill = f, f.dial(), func(i int) { f.Servers[i].Kill() }
	_, err := l.admin.Admin().Configure(l.Context(), ark.Change{Trash: new(time.Duration)})
	l.must(err)
	var masters []string
	for _, s := range f.Servers[:maxMasters] {
		masters = append(masters, l.dataAddr(s))
	}
	for _, h := range l.callers {
		l.mounts = append(l.mounts, f.mountOn(h.Enter, "--servers", strings.Join(masters, ",")).dir)
	}
}

func (l *linkLab) dataAddr(s *ensemble.Server) string {
	return fmt.Sprint(l.servers[s.ID-1].BridgeAddress(), ":", s.ClientPort)
}

// limit sets the rate of each server's link and of each client's; 0 is no limit.
func (l *linkLab) limit(server, client int) {
	l.must(l.bridge.Limit(server, l.servers))
	l.must(l.bridge.Limit(client, l.callers))
}
