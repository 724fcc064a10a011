package recipes

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"gopherwood/client"
	"gopherwood/client/recipe"
	"gopherwood/e2e/internal/ensemble"
	"gopherwood/internal/platform/test/poll"
)

// holderVariable has the test program be a holder (clients/holder.py) in Go.
const holderVariable = "GOPHERWOOD_HOLDER"

func TestMain(m *testing.M) {
	if args := os.Getenv(holderVariable); args != "" {
		fmt.Println("bad:", hold(context.Background(), strings.Split(args, "|")))
		os.Exit(0)
	}
	os.Exit(m.Run())
}

func need(t *testing.T) {
	t.Helper()
	if os.Getenv("GOPHERWOOD_E2E") == "" {
		t.Skip("end-to-end tests run with `make e2e` (GOPHERWOOD_E2E=1)")
	}
}

// hold takes a lock again and again with package recipe.
func hold(ctx context.Context, args []string) error {
	c, err := client.Connect(ctx, args[0], client.Options{SessionTimeout: 5 * time.Second})
	if err != nil {
		return err
	}
	file, err := os.OpenFile(args[2], os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	for lock := (recipe.Lock{Client: c, Path: args[1]}); ; fmt.Println("turn") {
		held, err := lock.Acquire(ctx)
		if err != nil {
			return err
		}
		inside := unix.Flock_t{Type: unix.F_WRLCK}
		if err := unix.FcntlFlock(file.Fd(), unix.F_SETLK, &inside); err != nil {
			return errors.New("Go has the lock, and somebody else, too")
		}
		time.Sleep(rand.N(2 * time.Millisecond))
		inside.Type = unix.F_UNLCK
		if err := errors.Join(unix.FcntlFlock(file.Fd(), unix.F_SETLK, &inside), held.Release()); err != nil {
			return err
		}
	}
}

// holders are the programs, by language.
func holders(args ...string) (map[string]func() *exec.Cmd, error) {
	cache, err := ensemble.Cache()
	if err != nil {
		return nil, err
	}
	classPath, err := ensemble.ClassPath()
	return map[string]func() *exec.Cmd{
		"kazoo": func() *exec.Cmd {
			return exec.Command(filepath.Join(cache, "venv", "bin", "python"), append([]string{"clients/holder.py"}, args...)...)
		},
		"Curator": func() *exec.Cmd {
			java := []string{"-Xmx128m", "-XX:+UseSerialGC", "-Dorg.slf4j.simpleLogger.defaultLogLevel=off", "-cp", classPath, "Holder"}
			return exec.Command("java", append(java, args...)...)
		},
		"Go": func() *exec.Cmd {
			c := exec.Command(os.Args[0])
			c.Env = append(os.Environ(), holderVariable+"="+strings.Join(args, "|"))
			return c
		},
	}, err
}

// TestOneLock has programs in Go, Python and Java share one lock, two of each. With GOPHERWOOD_LOCK_TURNS some are killed on the way.
func TestOneLock(t *testing.T) {
	need(t)
	t.Parallel()
	turns, _ := strconv.Atoi(os.Getenv("GOPHERWOOD_LOCK_TURNS"))
	kills := turns / 100
	if turns == 0 {
		turns = 60
	}
	e := ensemble.Start(t, ensemble.Options{Target: ensemble.Gopherwood, Servers: 3})
	file := filepath.Join(t.TempDir(), "inside")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	programs, err := holders(e.Connect(), "/locks/one", file)
	if err != nil {
		t.Fatal(err)
	}
	type line struct{ who, text string }
	lines := make(chan line)
	var running []*exec.Cmd
	var names []string
	start := func(name string) *exec.Cmd {
		c := programs[name]()
		out, err := c.StdoutPipe()
		ensemble.EndWithParent(c)
		if err == nil {
			err = c.Start()
		}
		if err != nil {
			t.Fatal(err)
		}
		go func() {
			for s := bufio.NewScanner(out); s.Scan(); {
				select {
				case lines <- line{name, s.Text()}:
				case <-t.Context().Done():
				}
			}
		}()
		return c
	}
	for range 2 {
		for name := range programs {
			running, names = append(running, start(name)), append(names, name)
		}
	}
	t.Cleanup(func() {
		for _, c := range running {
			_ = c.Process.Kill() // they don't end by themselves
			_ = c.Wait()
		}
	})
	had, all, longest, last, killed := map[string]int{}, 0, time.Duration(0), time.Now(), 0
	for all < turns || len(had) < len(programs) {
		select {
		case l := <-lines:
			if l.text != "turn" {
				t.Fatal(l.who, ": ", l.text)
			}
			had[l.who]++
			all++
			longest, last = max(longest, time.Since(last)), time.Now()
			if killed < kills && all >= (killed+1)*turns/(kills+1) {
				i := rand.IntN(len(running))
				_ = running[i].Process.Kill()
				_ = running[i].Wait()
				running[i] = start(names[i])
				killed++
			}
		case <-time.After(poll.Timeout()):
			t.Fatalf("nobody has had the lock for %v, after %v", poll.Timeout(), had)
		}
	}
	t.Logf("FIGURE %d turns %v, %d kills: never two holders; longest wait for the next one %v", all, had, killed, longest.Round(time.Millisecond))
}
