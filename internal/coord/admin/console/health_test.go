package console

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"gopherwood/client"
	"gopherwood/internal/coord/server"
	"gopherwood/internal/platform/test/poll"
	public "gopherwood/replica"
	"gopherwood/replica/admin"
)

// Server 2 differs in a setting, and the admin port of server 3 is not accessible.
func TestOverviewChecksTheOtherServers(t *testing.T) {
	t.Parallel()
	r := newRig(t, 3, func(c *server.Config, _ *Config) {
		if c.ID == 2 {
			c.HistoryExclude = []string{"/secrets"}
		}
	})
	s, other := r.sites[0], r.sites[1]
	mux := http.NewServeMux()
	mux.Handle("/", other.port)
	mux.Handle("/history/", other.pages.History.Handler())
	mux.Handle(admin.Prefix, admin.Handler((*public.Replica)(other.Replica), admin.Options{}))
	port := httptest.NewServer(mux)
	t.Cleanup(port.Close)
	members := &s.pages.members
	usual := members.figures.ask
	members.figures.ask = func(ctx context.Context, id uint64, addr string) (said, error) {
		figures, err := usual(ctx, id, addr)
		_, figures["admin_port"], _ = strings.Cut(port.Listener.Addr().String(), ":")
		return figures, err
	}
	busy := r.Client(other.Member, client.Options{})
	poll.Until(t, "the overview has the other server's paths", func() bool {
		_, _, _ = busy.Exists(t.Context(), "/flooded")
		return strings.Contains(s.browser(t).get("").main(), "/flooded ") // only server 2 has heard of it
	})
	poll.Until(t, "the overview compares the settings", func() bool {
		page := s.browser(t).get("").main()
		return strings.Contains(page, `history.exclude differs: "" on server 1; "/secrets" on server 2`) &&
			strings.Contains(page, "Server 3 : some checks could not run")
	})
}
