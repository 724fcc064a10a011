package smoke

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"strings"
	"testing"
	"time"

	"gopherwood/ark"
	"gopherwood/client"
	"gopherwood/e2e/internal/ensemble"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/replica/admin"
	"gopherwood/zk"
)

func bounded(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), 3*poll.Timeout())
	t.Cleanup(cancel)
	return ctx
}

// ignore drops an expected error. A read uses it to return a missing key as a wrong value, which is not retried.
func ignore(err, expected error) error {
	if errors.Is(err, expected) {
		return nil
	}
	return err
}

// startCoordination stores ephemeral znodes, so the session has to survive too.
func startCoordination(t *testing.T) product {
	e := ensemble.Start(t, ensemble.Options{Servers: 3, TickMs: 2000, InitLimit: 10, SyncLimit: 5})
	ctx := bounded(t)
	c, err := client.Connect(ctx, e.Connect(), client.Options{SessionTimeout: 40 * time.Second})
	must(t, err)
	t.Cleanup(func() { c.Close() })
	return product{
		Ensemble: e, valueBytes: 1 << 10,
		leader: func() (*ensemble.Server, error) {
			must(t, e.StartAll())
			return e.Leader()
		},
		put: func(key, value string) error {
			_, err := c.Create(ctx, "/"+key, []byte(value), client.CreateOptions{Mode: zk.ModeEphemeral})
			return ignore(err, zk.ErrNodeExists)
		},
		get: func(key string) (string, error) {
			value, _, err := c.Get(ctx, "/"+key)
			return string(value), ignore(err, zk.ErrNoNode)
		},
	}
}

// startKV starts examples/kv, which embeds the package replica.
func startKV(t *testing.T) product {
	e := ensemble.Programs(t, 3, func(e *ensemble.Ensemble, s *ensemble.Server) []string {
		return []string{
			"--id", fmt.Sprint(s.ID), "--dir", s.DataDir(), "--peers", members(e),
			"--http", fmt.Sprintf("%s:%d", s.Host, s.AdminPort),
		}
	})
	start(t, e)
	ctx, turn := bounded(t), 0
	request := func(method, key, value string) (string, error) {
		turn++
		url := e.Servers[turn%len(e.Servers)].AdminURL() + "/keys/" + key
		req, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(value))
		must(t, err)
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			return "", err
		}
		defer resp.Body.Close()
		body, err := io.ReadAll(resp.Body)
		if resp.StatusCode >= http.StatusInternalServerError {
			err = fmt.Errorf("%s: %s", resp.Status, body)
		}
		return string(body), err
	}
	return product{
		Ensemble: e, valueBytes: 1 << 10,
		leader: func() (*ensemble.Server, error) {
			for range e.Servers {
				if _, err := request(http.MethodGet, "any", ""); err != nil {
					return nil, err
				}
			}
			status, err := (&admin.Client{Addr: e.Servers[0].AdminURL()}).Status(ctx)
			if err != nil {
				return nil, err
			}
			return server(e, status.Leader)
		},
		put: func(key, value string) error { _, err := request(http.MethodPut, key, value); return err },
		get: func(key string) (string, error) { return request(http.MethodGet, key, "") },
	}
}

// startArk stores files of several chunks, so the killed server has both metadata and data.
func startArk(t *testing.T) product {
	e := ensemble.Programs(t, 3, func(e *ensemble.Ensemble, s *ensemble.Server) []string {
		return []string{
			"ark", "serve", "--id", fmt.Sprint(s.ID), "--data-dir", s.DataDir(), "--masters", members(e),
			"--admin-address", s.Host, "--admin-port", fmt.Sprint(s.AdminPort),
		}
	})
	start(t, e)
	ctx := bounded(t)
	c, err := ark.Dial(ctx, ark.Config{Servers: strings.Split(e.Connect(), ",")})
	must(t, err)
	t.Cleanup(func() { c.Close() })
	return product{
		Ensemble: e, valueBytes: 5 << 20,
		leader: func() (*ensemble.Server, error) {
			status, err := c.Status(ctx)
			if err != nil {
				return nil, err
			}
			if status.Chains.Whole < status.Chains.All {
				return nil, fmt.Errorf("some chains are degraded: %+v", status.Chains)
			}
			return server(e, status.Leader)
		},
		put: func(key, value string) error { return c.WriteFile(ctx, "/"+key, []byte(value)) },
		get: func(key string) (string, error) {
			value, err := c.ReadFile(ctx, "/"+key)
			return string(value), ignore(err, fs.ErrNotExist)
		},
	}
}
