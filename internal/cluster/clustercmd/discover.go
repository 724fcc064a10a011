package clustercmd

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"gopherwood/internal/platform/concurrent"
	"gopherwood/internal/platform/member"
	"gopherwood/replica/admin"
)

// discoverTimeout is how long a member that --admin leaves out may take to answer.
const discoverTimeout = 2 * time.Second

// Discover adds the members that --admin leaves out. It looks for each on its quorum host, with the scheme and port of
// an admin port that has answered. Credentials go there only after it has shown to be that member of this ensemble.
func (c *Client) Discover(ctx context.Context) error {
	all, err := c.askEach(ctx)
	if err != nil {
		return err
	}
	known, err := best(all)
	if err != nil {
		return PlainError(ctx, err)
	}
	ctx, cancel := context.WithTimeout(ctx, discoverTimeout)
	defer cancel()
	found := concurrent.Map(known.Status.Members, func(o admin.Member) string {
		addr := adminAddrOf(o, known.Addr)
		named := func(a *Answer) bool { return a.Addr == addr || a.Status != nil && a.Status.Server == o.Server }
		if addr == "" || known.Status.Ensemble == "" || slices.ContainsFunc(all, named) {
			return ""
		}
		s, err := (&admin.Client{Addr: addr, HTTP: known.Client.HTTP}).Status(ctx)
		if err != nil || s.Ensemble != known.Status.Ensemble || s.Server != o.Server {
			return ""
		}
		return "," + addr
	})
	c.addrs += strings.Join(found, "")
	return nil
}

// adminAddrOf is the URL like, on the quorum host of o; "" if that is unknown.
func adminAddrOf(o admin.Member, like string) string {
	host, _, err := net.SplitHostPort(o.PeerAddr)
	u, badURL := url.Parse(like)
	if err != nil || badURL != nil || u.Port() == "" || member.Nowhere(o.PeerAddr) {
		return ""
	}
	return (&url.URL{Scheme: u.Scheme, Host: net.JoinHostPort(host, u.Port())}).String()
}

// MissingLeader says which server leads, if that is known and it has not answered; otherwise it is nil.
func (c *Client) MissingLeader(ctx context.Context) error {
	a, err := c.bestAnswer(ctx)
	if err != nil || a.Status.Leader == 0 || a.Status.Leader == a.Status.Server {
		return nil
	}
	where := ""
	for _, o := range a.Status.Members {
		if host, _, err := net.SplitHostPort(o.PeerAddr); o.Server == a.Status.Leader && err == nil {
			where = fmt.Sprintf(" on %q", host)
		}
	}
	return &admin.Error{
		Status: http.StatusMisdirectedRequest,
		Text:   fmt.Sprintf("the leader, server %d%s, was not reached on its admin port; add it to --admin, or run the command there", member.Number(a.Status.Leader), where),
	}
}
