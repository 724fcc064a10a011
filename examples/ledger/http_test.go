package main

import (
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/vfs"

	"example.org/ledger/client"

	"gopherwood/replica"
	"gopherwood/replica/admin"
)

// startServer runs a standalone ledger until stop is called.
func startServer(t *testing.T, raftDir string, fs vfs.FS) (addr string, stop func()) {
	s, err := openStore(fs, "db", current)
	check(t, err)
	config := replica.Config{Dir: raftDir, ServerID: 1, Version: current.version, Logger: slog.New(slog.DiscardHandler)}
	r, err := replica.Start(config, s)
	check(t, err)
	server := httptest.NewServer((&service{r, s}).handler())
	return server.Listener.Addr().String(), func() {
		server.Close()
		check(t, errors.Join(r.Close(), s.Close()))
	}
}

func request(t *testing.T, method, url, body string, header http.Header) (int, string) {
	t.Helper()
	req, err := http.NewRequest(method, url, strings.NewReader(body))
	check(t, err)
	req.Header = header
	resp, err := http.DefaultClient.Do(req)
	check(t, err)
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	check(t, err)
	return resp.StatusCode, string(text)
}

// loseReplies delivers every request, and loses the first response to each URL.
type loseReplies map[string]bool

func (seen loseReplies) RoundTrip(req *http.Request) (*http.Response, error) {
	resp, err := http.DefaultTransport.RoundTrip(req)
	if err != nil || seen[req.URL.String()] {
		return resp, err
	}
	seen[req.URL.String()] = true
	return nil, errors.Join(errors.New("response lost"), resp.Body.Close())
}

func TestExactlyOnceAcrossLostRepliesAndPowerLoss(t *testing.T) {
	dir, fs := t.TempDir(), vfs.NewStrictMem()
	c := &client.Client{HTTP: &http.Client{Transport: loseReplies{}}}
	for n := uint64(1); n <= 4; n++ {
		addr, stop := startServer(t, dir, fs)
		fs.SetIgnoreSyncs(n%2 == 0) // every other run loses its commits
		c.Servers = []string{addr}
		got, err := c.Do(t.Context(), client.Request{Op: "deposit", Account: "alice", Amount: 10})
		if want := (client.Reply{Entry: n, Balance: 10 * n}); got != want || err != nil {
			t.Errorf("deposit %d: got %+v, %v; want %+v", n, got, err, want)
		}
		stop()
		fs.ResetToSyncedState()
		fs.SetIgnoreSyncs(false)
	}
	if c.Retries < 4 {
		t.Errorf("only %d retries", c.Retries)
	}
}

func TestAPI(t *testing.T) {
	addr, stop := startServer(t, t.TempDir(), vfs.NewMem())
	defer stop()
	if status, text := request(t, "GET", "http://"+addr+"/summary", "", nil); status != http.StatusOK {
		t.Errorf("a new ledger cannot be read: %d %s", status, text)
	}
	c := &client.Client{Servers: []string{addr}}
	_, err := c.Do(t.Context(), client.Request{Op: "deposit", Account: "alice", Amount: 10, Memo: []byte("salary")})
	check(t, err)
	operator := http.Header{admin.Header: {"1"}}
	const args = "?client=1&seq=1&account=alice&amount=1"
	for _, step := range []struct {
		method, path, body string
		header             http.Header
		status             int
		text               string
	}{
		{"GET", "/accounts/alice", "", nil, 200, `{"balance":10}`},
		{"GET", "/accounts/bob", "", nil, 200, `{"balance":0}`},
		{"GET", "/entries/1", "", nil, 200, "\"amount\":10}\nsalary"},
		{"GET", "/entries/2", "", nil, 404, ""},
		{"GET", "/entries/first", "", nil, 400, "must be an integer"},
		{"POST", "/deposit?client=1&seq=0&account=alice&amount=1", "", nil, 400, "seq must be"},
		{"POST", "/deposit?client=1&seq=1&account=alice&amount=-1", "", nil, 400, "amount must be"},
		{"POST", "/transfer" + args, "", nil, 400, "to must be"},
		{"POST", "/deposit" + args, strings.Repeat("x", maxMemoBytes+1), nil, 413, "memo is larger"},
		{"POST", "/withdraw" + args, "", nil, 409, "not enabled"},
		{"POST", "/upgrade", "", nil, 403, admin.Header},
		{"GET", "/summary", "", nil, 200, `{"entries":1,"version":1,"supported":2,`},
		{"POST", "/upgrade", "", operator, 200, `{"version":2}`},
		{"POST", "/withdraw" + args, "", nil, 409, "unknown client"},
		{"GET", "/replica/status", "", nil, 200, `"leader"`},
	} {
		status, text := request(t, step.method, "http://"+addr+step.path, step.body, step.header)
		if status != step.status || !strings.Contains(text, step.text) {
			t.Errorf("%s %s: got %d %q, want %d %q", step.method, step.path, status, text, step.status, step.text)
		}
	}
}
