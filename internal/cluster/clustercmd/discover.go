package clustercmd

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"

	"gopherwood/internal/cluster/adminlookup"
	"gopherwood/internal/cluster/doctor"
	"gopherwood/internal/platform/adminhttp"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/member"
	"gopherwood/replica/admin"
)

// askMembers is askEach, also of the members that --admin leaves out. It returns those whose admin ports were not found.
func (c *Client) askMembers(ctx context.Context) (all []*Answer, missing []adminlookup.Missing, err error) {
	if all, err = c.askEach(ctx); err != nil {
		return nil, nil, err
	}
	unasked := doctor.Unasked(toDoctor(all))
	silent := slices.DeleteFunc(slices.Clone(all), func(a *Answer) bool { return a.err == nil })
	if len(unasked) <= len(silent) { // they are listed, and the report says that they don't answer
		return all, nil, nil
	}
	from, _ := best(all)
	url := adminhttp.BaseURL(from.Addr)
	lookup := adminlookup.Options{Hints: []string{url}, HTTP: from.Client.HTTP, Timeout: cliutil.WordTimeout}
	for _, s := range c.services {
		if s.PrepareLookup != nil {
			s.PrepareLookup(ctx, from, &lookup)
		}
	}
	found, err := adminlookup.Find(ctx, lookup)
	for _, server := range unasked {
		a, reason := (*Answer)(nil), ""
		if err != nil {
			reason = cliutil.Explain(err)
		} else {
			a, reason = c.askFound(ctx, found, member.Number(server), from.Client)
		}
		if a != nil {
			all = append(all, a)
		} else {
			missing = append(missing, adminlookup.Missing{Server: member.Number(server), Reason: reason})
		}
	}
	return all, missing, nil
}

// askFound asks a member like the one that was given, or says why that is not possible.
func (c *Client) askFound(
	ctx context.Context, found *adminlookup.Ensemble, server uint64, like *admin.Client,
) (a *Answer, reason string) {
	if i := slices.IndexFunc(found.Missing, func(m adminlookup.Missing) bool { return m.Server == server }); i >= 0 {
		return nil, found.Missing[i].Reason
	}
	i := slices.IndexFunc(found.Ports, func(p adminlookup.Port) bool { return p.Server == server })
	if i < 0 {
		return nil, "it has left the ensemble"
	}
	client := *like
	client.Addr = found.Ports[i].URL
	config, _ := c.tls.Config() // Clients has checked it
	needsTLS := config != nil || strings.HasPrefix(like.Addr, "https://") || strings.HasPrefix(like.Authorization, "sasl ")
	if needsTLS && !strings.HasPrefix(client.Addr, "https://") { // only --admin can name a plain port for such credentials
		client.Authorization = ""
	}
	ctx, cancel := context.WithTimeout(ctx, cliutil.WordTimeout)
	defer cancel()
	return askStatus(ctx, &client), ""
}

// Discover adds the members that --admin leaves out, if they use the same admin port and may get the credentials.
func (c *Client) Discover(ctx context.Context) error {
	all, _, err := c.askMembers(ctx)
	listed, _ := c.Clients() // askMembers has its error
	for _, a := range all[min(len(listed), len(all)):] {
		if a.err == nil && a.Client.Authorization == listed[0].Authorization {
			c.addrs += "," + a.Addr
		}
	}
	return PlainError(ctx, err)
}

// MissingLeader says which server leads, if that is known and it has not answered; otherwise it is nil.
func (c *Client) MissingLeader(ctx context.Context) error {
	a, _, err := c.askBest(ctx)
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
