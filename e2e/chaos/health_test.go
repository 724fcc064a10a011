package chaos

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"strings"
	"time"

	"gopherwood/e2e/internal/ensemble"
)

// verdict is what /readyz or the doctor said at some time between two moments.
type verdict struct {
	asked, answered time.Time
	err             error // there is no verdict
	good            bool
	text            string
	unready         map[int]bool // the servers that the doctor says are not ready
	blamed          map[int]bool // those for which it reports any error
}

func askReady(s *ensemble.Server) (v verdict) {
	v.asked = time.Now()
	client := http.Client{Timeout: readyLimit, Transport: &http.Transport{DisableKeepAlives: true}}
	resp, err := client.Get(s.AdminURL() + "/readyz")
	if v.answered, v.err = time.Now(), err; err != nil {
		return v
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	v.good, v.text, v.err = resp.StatusCode == http.StatusOK, strings.TrimSpace(string(text)), err
	return v
}

func askDoctor(e *ensemble.Ensemble) verdict {
	program, err := ensemble.Binary(ensemble.Gopherwood)
	if err != nil {
		return verdict{err: err}
	}
	var ports []string
	for _, s := range e.Servers {
		ports = append(ports, s.AdminURL())
	}
	cmd := exec.Command(program, "cluster", "doctor", "--json", "--admin", strings.Join(ports, ","))
	cmd.Env = []string{} // no proxy and no credentials
	v := verdict{asked: time.Now(), unready: map[int]bool{}, blamed: map[int]bool{}}
	out, err := cmd.Output()
	var report struct {
		Findings []struct {
			Server          int
			Level, What, Do string
		}
	}
	v.answered, v.good, v.err = time.Now(), err == nil, json.Unmarshal(out, &report)
	for _, f := range report.Findings {
		v.text += fmt.Sprintf("\n%s: server %d: %s (%s)", f.Level, f.Server, f.What, f.Do)
		v.blamed[f.Server] = v.blamed[f.Server] || f.Level == "error"
		v.unready[f.Server] = v.unready[f.Server] || strings.HasPrefix(f.What, "it is not ready: ")
	}
	return v
}

// contradicts says how a verdict on a server's readiness differs from what its writer saw, or returns "". While the
// writer's progress is changing, either verdict is right.
func (w *writer) contradicts(v verdict, ready bool, noticeLimit time.Duration) string {
	end := v.answered.Add(verdictMargin)
	if writes, _ := w.progress(v.asked.Add(-noticeLimit), end); ready && writes == 0 {
		return fmt.Sprintf("is ready, although it has completed no write for %v", noticeLimit)
	}
	if _, pause := w.progress(v.asked.Add(-2*verdictMargin), end); !ready && pause < steadyPause {
		return "is not ready, although it completes writes steadily"
	}
	return ""
}
