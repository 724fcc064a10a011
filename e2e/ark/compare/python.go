package main

import (
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"

	arkbench "gopherwood/internal/ark/bench"
)

//go:embed worker.py
var workerScript []byte

// pythonTask is Task in worker.py.
type pythonTask struct {
	Mount     string   `json:"mount"`
	Socket    string   `json:"socket"`
	Probe     string   `json:"probe"`
	Ring      string   `json:"ring"`
	Period    int      `json:"period"`
	Paths     []string `json:"paths"`
	Starts    []int    `json:"starts"`
	FileBytes int64    `json:"file_bytes"`
	Batches   [][]int  `json:"batches"`
	Values    bool     `json:"values"`
	Block     int      `json:"block"`
	Ranges    int      `json:"ranges"`
	Seconds   float64  `json:"seconds"`
}

// pythonWorker is a process that runs worker.py.
type pythonWorker struct {
	cmd    *exec.Cmd
	input  io.WriteCloser
	output io.Reader
}

// findPython returns the interpreter of a virtual environment with fsspec, which it creates if necessary.
func findPython(ctx context.Context, cache string) (string, error) {
	venv := filepath.Join(cache, "ark-compare")
	python := filepath.Join(venv, "bin", "python")
	if exec.CommandContext(ctx, python, "-c", "import fsspec").Run() == nil {
		return python, nil
	}
	fmt.Fprintln(os.Stderr, "installing fsspec into", venv)
	for _, args := range [][]string{
		{"python3", "-m", "venv", "--clear", venv},
		{python, "-m", "pip", "install", "--quiet", "--disable-pip-version-check", "fsspec"},
	} {
		if out, err := exec.CommandContext(ctx, args[0], args[1:]...).CombinedOutput(); err != nil {
			return "", fmt.Errorf("%q: %w; run `scripts/deps ark-compare`, or leave out the Python rows\n%s", args, err, out)
		}
	}
	return python, nil
}

// startPython starts the workers of a workload, and waits until they have imported everything and connected.
func (b *bench) startPython(ctx context.Context, w *workload) error {
	script := filepath.Join(b.Dir, "worker.py")
	task := pythonTask{
		Mount: b.reader, Socket: b.socket, Probe: probe.path(0), Ring: filepath.Join(b.Dir, "ring"), Period: arkbench.Period,
		FileBytes: w.files.bytes, Block: w.block, Ranges: rangeBatch, Seconds: w.limit.Seconds(), Values: w.cache,
	}
	if err := errors.Join(os.WriteFile(script, workerScript, 0o644), os.WriteFile(task.Ring, arkbench.Ring(), 0o644)); err != nil {
		return err
	}
	for i := range w.files.count {
		task.Paths, task.Starts = append(task.Paths, w.files.path(i)), append(task.Starts, i*pageBytes)
	}
	batchSize := sampleBatch
	if w.cache {
		batchSize = valueBatch
	}
	for _, task.Batches = range deal(rand.Perm(w.files.count), batchSize, w.threads) {
		cmd := exec.CommandContext(ctx, b.Python, "-B", script)
		cmd.Env, cmd.Stderr = append(os.Environ(), "PYTHONPATH="+b.PythonPath), os.Stderr
		input, inputErr := cmd.StdinPipe()
		output, outputErr := cmd.StdoutPipe()
		if err := errors.Join(inputErr, outputErr, cmd.Start()); err != nil {
			return err
		}
		b.workers = append(b.workers, pythonWorker{cmd, input, output})
		if err := json.NewEncoder(input).Encode(task); err != nil {
			return err
		}
	}
	_, err := b.awaitPython()
	return err
}

// deal cuts indices into batches, and gives them to workers in turn, as PyTorch's DataLoader does.
func deal(indices []int, batchSize, workers int) [][][]int {
	hands := make([][][]int, workers)
	for i, batch := range slices.Collect(slices.Chunk(indices, batchSize)) {
		hands[i%workers] = append(hands[i%workers], batch)
	}
	return hands
}

func (b *bench) runPython(context.Context, *workload) (int, error) {
	for _, p := range b.workers {
		if _, err := fmt.Fprintln(p.input); err != nil {
			return 0, err
		}
	}
	return b.awaitPython()
}

// awaitPython returns the sum of the next number that each worker prints.
func (b *bench) awaitPython() (sum int, err error) {
	for _, p := range b.workers {
		var n int
		if _, err := fmt.Fscanln(p.output, &n); err != nil {
			return 0, fmt.Errorf("a Python worker has failed: %w", err)
		}
		sum += n
	}
	return sum, nil
}

func (b *bench) stopPython() {
	for _, p := range b.workers {
		_ = p.cmd.Process.Kill() // it may have failed already
		_ = p.cmd.Wait()
	}
	b.workers = nil
}
