package clustercmd

import (
	"context"
	"net/http"
	"slices"
	"strings"

	"gopherwood/internal/cluster/adminlookup"
	"gopherwood/internal/cluster/doctor"
	"gopherwood/internal/platform/adminhttp"
	"gopherwood/internal/platform/cliutil"
	numbers "gopherwood/internal/platform/member"
	"gopherwood/replica/admin"
)

// askMembers is askEach, also of the members that --admin leaves out. It returns those whose admin ports were not found.
func (c *Client) askMembers(ctx context.Context) (all []*Answer, missing []adminlookup.Missing, err error) {
	if all, err = c.askEach(ctx); err != nil {
		return nil, nil, err
	}
	unasked, silent := doctor.Unasked(toDoctor(all)), 0
	for _, a := range all {
		if a.err != nil {
			silent++
		}
	}
	if len(unasked) <= silent { // they are listed, and the report says that they don't answer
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
			a, reason = askFound(ctx, found, numbers.Number(server), from.Client)
		}
		if a != nil {
			all = append(all, a)
		} else {
			missing = append(missing, adminlookup.Missing{Server: numbers.Number(server), Reason: reason})
		}
	}
	return all, missing, nil
}

// askFound asks a member like the one that was given, or says why that is not possible.
func askFound(ctx context.Context, found *adminlookup.Ensemble, server uint64, like *admin.Client) (a *Answer, reason string) {
	if i := slices.IndexFunc(found.Missing, func(m adminlookup.Missing) bool { return m.Server == server }); i >= 0 {
		return nil, found.Missing[i].Reason
	}
	i := slices.IndexFunc(found.Ports, func(p adminlookup.Port) bool { return p.Server == server })
	if i < 0 {
		return nil, "it has left the ensemble"
	}
	client := *like
	if client.Addr = found.Ports[i].URL; needsTLS(like) && !strings.HasPrefix(client.Addr, "https://") {
		client.Authorization = "" // it is meant for TLS
	}
	ctx, cancel := context.WithTimeout(ctx, cliutil.WordTimeout)
	defer cancel()
	return askStatus(ctx, &client), ""
}

// needsTLS reports whether a client's credentials may go to a member that --admin does not list only over TLS.
func needsTLS(c *admin.Client) bool {
	config := c.HTTP.Transport.(*http.Transport).TLSClientConfig
	return config != nil || strings.HasPrefix(c.Addr, "https://") || strings.HasPrefix(c.Authorization, "sasl ")
}
