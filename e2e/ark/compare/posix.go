package main

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"
)

// mountRows are the loads of -mount, as -rows names them.
var mountRows = []string{
	"write1", "read1", "write4", "read4", "randread", "overwrite", "overwrite-fsync", "create", "smallread", "remove",
}

// directory is a mounted file system, or a directory of the disk, under the loads of -mount.
type directory struct {
	*settings
	path  string
	mount *mount          // nil: it is the disk's
	has   map[string]bool // the rows that have run
}

// loads returns the selected rows. One that needs the files of another, which is not selected, makes them first.
func (d *directory) loads() (selected []load) {
	write1, read1 := d.sequential(1)
	write4, read4 := d.sequential(files)
	create := d.small(fmt.Sprintf("create %d files of 4 KiB, %d at a time", d.smallFiles, creators), createSmall)
	all := map[string]struct {
		load
		needs string
	}{
		"write1": {write1, ""}, "read1": {read1, "write1"}, "write4": {write4, ""}, "read4": {read4, "write4"},
		"randread":        {d.random("random 4 KiB reads, O_DIRECT", readers, 1, "--rw=randread"), "write4"},
		"overwrite":       {d.random("random 4 KiB overwrites, O_DIRECT", creators, copies, "--rw=randwrite"), "write4"},
		"overwrite-fsync": {d.random("overwrites, each with fsync", creators, copies, "--rw=randwrite --fsync=1"), "write4"},
		"create":          {create, ""},
		"smallread":       {d.small("read the small files", readSmall), "create"},
		"remove":          {d.small("remove the small files", removeSmall), "create"},
	}
	for _, name := range mountRows {
		row := all[name]
		row.limit = row.name
		row.prepare = func(ctx context.Context) error {
			d.has[name] = true
			if row.needs == "" {
				return nil
			}
			if !d.has[row.needs] {
				d.has[row.needs] = true
				if _, err := all[row.needs].run(ctx); err != nil {
					return err
				}
			}
			if d.mount == nil {
				return nil
			}
			return d.mount.restart(ctx)
		}
		if slices.Contains(d.rows, name) {
			selected = append(selected, row.load)
		}
	}
	return selected
}

// sequential writes and reads n files at once. The disk shows what it can do at best: without the page cache, with
// several requests in flight, and writing as much as three replicas do.
func (d *directory) sequential(n int) (write, read load) {
	what := fmt.Sprintf("%d files of %d MiB", n, d.mib/n)
	if n == 1 {
		what = fmt.Sprintf("1 file of %d MiB", d.mib)
	}
	job := fmt.Sprintf("--name=of%d --filename_format=$jobname.$jobnum --numjobs=%[1]d --size=%dM --bs=1M", n, d.mib/n)
	writing := " --rw=write --fallocate=none --create_on_open=1"
	if d.mount == nil {
		job += fmt.Sprintf(" --direct=1 --ioengine=libaio --iodepth=%d", diskAtOnce/n)
		writing = fmt.Sprintf(" --rw=write --loops=%d", copies)
	}
	write = d.fio(load{name: "write " + what + ", then fsync", unit: "MiB", times: copies}, 1<<20, job+writing)
	read = d.fio(load{name: "cold read of " + what, unit: "MiB", times: 1}, 1<<20, job+" --rw=read")
	return write, read
}

// random has so many jobs use the four files at random.
func (d *directory) random(name string, jobs int, times float64, how string) load {
	args := fmt.Sprintf("--bs=4k --direct=1 --time_based --runtime=%dms --size=%dM --numjobs=%d %s",
		d.span.Milliseconds(), d.mib/files, jobs/files, how)
	for i := range files {
		args += fmt.Sprintf(" --name=%d --filename=of%d.%[1]d", i, files)
	}
	return d.fio(load{name: fmt.Sprintf("%s, %d at a time", name, jobs), times: times}, pageBytes, args)
}

// fio completes a load that fio runs, and that counts units of so many bytes.
func (d *directory) fio(l load, unitBytes float64, args string) load {
	l.fio = new(fioResult)
	l.run = func(ctx context.Context) (_ float64, err error) {
		*l.fio, err = fio(ctx, d.path, strings.Fields(args))
		return float64(l.fio.bytes) / unitBytes, err
	}
	return l
}

// small does something with each small file. fio is no use here: it looks up all files before it starts its clock.
func (d *directory) small(name string, do func(path string, data []byte) error) load {
	return load{name: name, times: 1, run: func(ctx context.Context) (float64, error) {
		dir := filepath.Join(d.path, "small")
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return 0, err
		}
		g, ctx := errgroup.WithContext(ctx)
		for worker := range creators {
			g.Go(func() (err error) {
				for i := worker; i < d.smallFiles && err == nil && ctx.Err() == nil; i += creators {
					err = do(filepath.Join(dir, fmt.Sprint(i)), page(0, int64(i)*pageBytes))
				}
				return cmp.Or(err, context.Cause(ctx))
			})
		}
		return float64(d.smallFiles), g.Wait()
	}}
}

func createSmall(path string, data []byte) error { return os.WriteFile(path, data, 0o644) }

func readSmall(path string, want []byte) error {
	got, err := os.ReadFile(path)
	if err == nil && !bytes.Equal(got, want) {
		err = errOther
	}
	return err
}

func removeSmall(path string, _ []byte) error { return os.Remove(path) }
