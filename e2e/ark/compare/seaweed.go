package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"time"
)

// seaweed is SeaweedFS with a master, three servers of volumes and a filer, by the filer's HTTP.
type seaweed struct {
	c *http.Client
	// query asks for writes whose data are on the disks when they are answered; empty: they are not.
	query string
}

const (
	master = "http://127.0.0.1:9333"
	filer  = "http://127.0.0.1:8888"
)

func startSeaweed(ctx context.Context, s *stage, weed string) (*seaweed, error) {
	isNew := !exists(filepath.Join(s.dir, "master"))
	var err error
	start := func(name, kind string, args ...string) {
		dir := filepath.Join(s.dir, name)
		args = append([]string{kind, "-ip=127.0.0.1", "-ip.bind=127.0.0.1"}, args...)
		for i := range args {
			args[i] = os.Expand(args[i], func(string) string { return dir })
		}
		if err == nil {
			err = os.MkdirAll(dir, 0o755)
		}
		if err == nil {
			err = s.start(name, weed, args...)
		}
	}
	start("master", "master", "-port=9333", "-mdir=$dir", "-defaultReplication=002", "-volumeSizeLimitMB=1024",
		"-peers=none", "-telemetry=false")
	for i := range copies {
		start(fmt.Sprintf("volume-%d", i+1), "volume", fmt.Sprintf("-port=%d", 8081+i), "-dir=$dir", "-max=20",
			"-master=127.0.0.1:9333", "-preStopSeconds=0")
	}
	start("filer", "filer", "-port=8888", "-defaultStoreDir=$dir", "-localSocket=$dir/socket", "-iam=false",
		"-defaultReplicaPlacement=002", "-master=127.0.0.1:9333")
	if err != nil {
		return nil, err
	}
	transport := &http.Transport{MaxIdleConnsPerHost: readers, DisableCompression: true}
	w := &seaweed{c: &http.Client{Transport: transport}, query: "?fsync=true"}
	if isNew {
		if err := w.grow(ctx); err != nil {
			return nil, err
		}
	}
	return w, w.ready(ctx)
}

// grow creates volumes. A master that has just started takes 15 seconds to create more than one volume. Writes that wait
// for that would be measured as slow, or fail.
func (w *seaweed) grow(ctx context.Context) error {
	return retry(ctx, func() error {
		return w.request(ctx, http.MethodGet, master+"/vol/grow?count=3&replication=002", nil, drain)
	})
}

// ready waits until a file can be written, and removes it.
func (w *seaweed) ready(ctx context.Context) error {
	err := retry(ctx, func() error {
		try, cancel := context.WithTimeout(ctx, tryTime)
		defer cancel()
		return w.Create(try, "first", []byte("here"))
	})
	if err != nil {
		return err
	}
	return w.do(ctx, http.MethodDelete, "first", nil, drain)
}

// retry calls f until it succeeds or ctx ends.
func retry(ctx context.Context, f func() error) error {
	for {
		err := f()
		if err == nil {
			return nil
		}
		select {
		case <-time.After(pollEvery):
		case <-ctx.Done():
			return errors.Join(context.Cause(ctx), err)
		}
	}
}

// Close closes the connections.
func (w *seaweed) Close() error {
	w.c.CloseIdleConnections()
	return nil
}

// do sends the filer a request about a file.
func (w *seaweed) do(
	ctx context.Context, method, name string, fill func(*http.Request), take func(io.Reader) error,
) error {
	return w.request(ctx, method, filer+"/"+name, fill, take)
}

// request sends a request, which fill may complete if it isn't nil, and gives the answer to take.
func (w *seaweed) request(
	ctx context.Context, method, url string, fill func(*http.Request), take func(io.Reader) error,
) error {
	r, err := http.NewRequestWithContext(ctx, method, url, nil)
	if err != nil {
		return err
	}
	if fill != nil {
		fill(r)
	}
	a, err := w.c.Do(r)
	if err != nil {
		return err
	}
	defer a.Body.Close()
	if a.StatusCode/100 != 2 {
		b, _ := io.ReadAll(io.LimitReader(a.Body, logTail)) // the status says enough without it
		return fmt.Errorf("%s %s: %s: %s", method, r.URL, a.Status, b)
	}
	return take(a.Body)
}

func drain(r io.Reader) error {
	_, err := io.Copy(io.Discard, r)
	return err
}

func (w *seaweed) Write(ctx context.Context, name string, data io.Reader, size int64) error {
	return w.do(ctx, http.MethodPut, name+w.query, func(r *http.Request) {
		r.Body, r.ContentLength = io.NopCloser(data), size
		r.Header.Set("Content-Type", "application/octet-stream")
	}, drain)
}

func (w *seaweed) Create(ctx context.Context, name string, data []byte) error {
	return w.Write(ctx, name, bytes.NewReader(data), int64(len(data)))
}

func (w *seaweed) Read(ctx context.Context, name string, to io.Writer) error {
	return w.do(ctx, http.MethodGet, name, nil, func(r io.Reader) error {
		_, err := io.Copy(to, r)
		return err
	})
}

func (w *seaweed) Open(ctx context.Context, name string) (io.ReaderAt, error) {
	return readerAt(func(p []byte, off int64) (n int, err error) {
		err = w.do(ctx, http.MethodGet, name, func(r *http.Request) {
			r.Header.Set("Range", fmt.Sprintf("bytes=%d-%d", off, off+int64(len(p))-1))
		}, func(r io.Reader) (err error) {
			n, err = io.ReadFull(r, p)
			return err
		})
		return n, err
	}), nil
}

type readerAt func(p []byte, off int64) (int, error)

func (f readerAt) ReadAt(p []byte, off int64) (int, error) { return f(p, off) }
