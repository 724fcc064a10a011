package soak

import (
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"
)

const mebibyte = 1 << 20

// samples collects the series of a run.
type samples struct {
	mu    sync.Mutex
	all   []*series
	steps map[string][]float64 // the durations of each client's steps since the last sample, in ms
	cpu   map[string]point     // the CPU seconds of each process at the last sample
}

func (s *samples) add(q quantity, owner string, value float64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	i := slices.IndexFunc(s.all, func(o *series) bool { return o.quantity == q && o.owner == owner })
	if i < 0 {
		i, s.all = len(s.all), append(s.all, &series{quantity: q, owner: owner})
	}
	s.all[i].points = append(s.all[i].points, point{time.Now(), value})
}

// addCPU adds the rate at which a total of CPU seconds has grown since the last call.
func (s *samples) addCPU(owner string, seconds float64) {
	s.mu.Lock()
	last, known := s.cpu[owner]
	s.cpu[owner] = point{time.Now(), seconds}
	s.mu.Unlock()
	if known {
		s.add(cpu, owner, 100*(seconds-last.value)/time.Since(last.at).Seconds())
	}
}

func (s *samples) step(client string, took time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.steps[client] = append(s.steps[client], took.Seconds()*1000)
}

func (s *samples) takeSteps() {
	s.mu.Lock()
	steps := s.steps
	s.steps = map[string][]float64{}
	s.mu.Unlock()
	for client, durations := range steps {
		s.add(latency, client, median(durations))
		s.add(slowest, client, slices.Max(durations))
	}
}

// take samples a process by its own metrics and its data directory.
func (s *samples) take(client *http.Client, p Process) error {
	metrics, err := scrape(client, p.Metrics)
	if err != nil {
		return err
	}
	s.add(resident, p.Name, metrics["process_resident_memory_bytes"]/mebibyte)
	// The collector sets its next goal from what the last collection has left, which has no metric of its own.
	s.add(heap, p.Name, metrics["go_memstats_next_gc_bytes"]/(1+metrics["go_gc_gogc_percent"]/100)/mebibyte)
	s.add(goroutines, p.Name, metrics["go_goroutines"])
	s.add(descriptors, p.Name, metrics["process_open_fds"])
	s.addCPU(p.Name, metrics["process_cpu_seconds_total"])
	if used := DiskUse(p.DataDir()); used > 0 {
		s.add(disk, p.Name, float64(used)/mebibyte)
	}
	return nil
}

func scrape(client *http.Client, url string) (map[string]float64, error) {
	response, err := client.Get(url)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	metrics := map[string]float64{}
	for line := range strings.Lines(string(text)) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		metrics[name], _ = strconv.ParseFloat(value, 64) // only those without labels are used
	}
	if err == nil && metrics["go_gc_gogc_percent"] == 0 {
		err = fmt.Errorf("%s: %s without Go's metrics", url, response.Status)
	}
	return metrics, err
}

// DiskUse returns the bytes that the files below a directory occupy. Files that vanish meanwhile are left out.
func DiskUse(dir string) (bytes int64) {
	_ = filepath.WalkDir(dir, func(name string, _ fs.DirEntry, _ error) error {
		var stat syscall.Stat_t
		if syscall.Lstat(name, &stat) == nil {
			bytes += stat.Blocks * 512
		}
		return nil
	})
	return bytes
}
