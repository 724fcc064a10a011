package systems

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	gozk "github.com/go-zookeeper/zk"

	"gopherwood/client"
	"gopherwood/e2e/internal/ensemble"
	"gopherwood/zk"
)

const (
	superuser = "super:soak"
	// The visitors stay far below this limit, unless the servers lose count of their ephemeral znodes or watches.
	visitorLimit = "200"
	greedyRate   = 50
	taskPause    = 20 * time.Second
	quietValue   = "the only change of a quiet tenant"
)

// errUnavailable is a result that a fault may cause.
var errUnavailable = errors.New("not available")

// tenants is an operator who shares the ensemble between teams, and the clients that this affects.
type tenants struct {
	*churn
	stage  *stage
	client *client.Client
	admin  string // the servers' admin URLs

	reads           int
	tried, finished map[string]int // by task
}

// startTenants adds the clients. check judges their records after the run.
func startTenants(c *churn, b *stage) (check func()) {
	t := &tenants{churn: c, stage: b, client: c.steady(), tried: map[string]int{}, finished: map[string]int{}}
	var urls []string
	for _, s := range b.servers.Servers {
		urls = append(urls, s.AdminURL())
	}
	t.admin = strings.Join(urls, ",")
	for _, path := range []string{"/greedy", "/guests", "/original", "/quiet"} {
		_, err := t.client.Create(c.Context(), path, nil, client.CreateOptions{})
		c.must(err)
	}
	b.shell("set", "/quiet", quietValue)
	b.shell("quota", "set", "/visitors", "--ephemerals", visitorLimit, "--watches", visitorLimit)
	b.shell("quota", "set", "/greedy", "--request-rate", fmt.Sprint(greedyRate))

	greedy, began := c.steady(), time.Now()
	c.Client("throttled read", time.Millisecond, func(ctx context.Context) error {
		_, _, err := greedy.Get(ctx, "/greedy")
		if err == nil {
			t.reads++
		}
		return ignoreFault(err)
	})
	c.Client("operator", taskPause, t.operate)
	return func() {
		rate := float64(t.reads) / time.Since(began).Seconds()
		c.Logf("FIGURE %.1f throttled reads per second; tasks finished: %v of %v", rate, t.finished, t.tried)
		if rate < greedyRate/2 || rate > greedyRate*1.1 {
			c.Errorf("the tenant's limit is %d reads per second", greedyRate)
		}
		for task, tried := range t.tried {
			if t.finished[task] < tried/2 {
				c.Errorf("%s has failed more often than the faults explain", task)
			}
		}
		if history := b.shell("history", "/quiet"); !strings.Contains(history, quietValue) {
			c.Errorf("busy tenants have displaced the history of a quiet one:\n%s", history)
		}
	}
}

func superDigest() string {
	user, password, _ := strings.Cut(superuser, ":")
	return gozk.DigestACL(0, user, password)[0].ID
}

func ignoreFault(err error) error {
	if errors.Is(err, errUnavailable) || errors.Is(err, zk.ErrConnectionLoss) || client.OutcomeUnknown(err) {
		return nil
	}
	return err
}

func (t *tenants) operate(ctx context.Context) error {
	for name, task := range map[string]func(context.Context) error{
		"block": t.block,
		"copy":  t.copySubtree,
		"top":   func(ctx context.Context) error { return t.command(ctx, "top", "--admin", t.admin) },
		"rebalance": func(ctx context.Context) error {
			return t.command(ctx, "cluster", "rebalance", "--admin", t.admin)
		},
	} {
		t.tried[name]++
		err := task(ctx)
		if err == nil {
			t.finished[name]++
		} else if ignoreFault(err) != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}

// command runs the program as the superuser.
func (t *tenants) command(ctx context.Context, args ...string) error {
	binary, err := ensemble.Binary(ensemble.Gopherwood)
	if err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, binary, args...)
	cmd.Env = append(cmd.Environ(), "GOPHERWOOD_AUTH=digest:"+superuser, "GOPHERWOOD_SERVER="+t.servers)
	out, err := cmd.CombinedOutput()
	const unreachable, notLeader, refusedNow, noHistory = 8, 9, 10, 12
	if slices.Contains([]int{unreachable, notLeader, refusedNow, noHistory}, cmd.ProcessState.ExitCode()) {
		t.Logf("%s: %s: %s", time.Now().UTC().Format(time.TimeOnly), args[:2], out)
		return errUnavailable
	}
	if err != nil {
		return fmt.Errorf("%s: %w: %s", args, err, out)
	}
	return nil
}

// block checks that a block takes away the ephemeral znode of a new user, and lifts it again.
func (t *tenants) block(ctx context.Context) error {
	user := fmt.Sprint("guest-", t.tried["block"])
	login := []client.Auth{{Scheme: "digest", Auth: []byte(user + ":soak")}}
	began := time.Now()
	guest, err := client.Connect(ctx, t.servers, client.Options{TLS: t.tls, Auth: login})
	if err != nil {
		return err
	}
	t.abandoned.Add(1 + int64(time.Since(began)/time.Second)) // as in visit
	defer guest.Detach()
	path, err := guest.Create(ctx, "/guests/", nil, client.CreateOptions{Mode: zk.ModeEphemeralSequential})
	if errors.Is(err, zk.ErrSessionExpired) {
		return errUnavailable
	} else if err != nil {
		return err
	}
	if err := t.command(ctx, "cluster", "block", "--user", user, "--admin", t.admin); err != nil {
		return err
	}
	if err := t.client.Sync(ctx, path); err != nil {
		return err
	}
	for {
		_, there, deleted, err := t.client.ExistsW(ctx, path)
		if err != nil {
			return err
		} else if !there {
			return t.command(ctx, "cluster", "unblock", "--user", user, "--admin", t.admin)
		}
		select {
		case <-deleted.Events():
		case <-ctx.Done():
			return fmt.Errorf("%s has outlived the block of its owner", path)
		}
	}
}

// copySubtree exports a subtree that has changed, and imports it over an earlier copy.
func (t *tenants) copySubtree(ctx context.Context) error {
	want := fmt.Sprint(t.tried["copy"])
	if _, err := t.client.Set(ctx, "/original", []byte(want), -1); err != nil {
		return err
	}
	file := filepath.Join(t.stage.dir, "export-"+want)
	if err := t.command(ctx, "subtree", "export", "/original", file); err != nil {
		return err
	}
	if err := t.command(ctx, "subtree", "import", "/copy", "--from", file, "--overwrite", "--apply"); err != nil {
		return err
	}
	if err := t.client.Sync(ctx, "/copy"); err != nil {
		return err
	}
	got, _, err := t.client.Get(ctx, "/copy")
	if err == nil && string(got) != want {
		return fmt.Errorf("the copy has %q instead of %q", got, want)
	}
	return err
}
