package main

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// programs returns the workloads that run a real program on a tree of small files.
func programs() []workload {
	all := []workload{
		{name: "untar", title: "untar, entries", prepare: (*bench).packSources, run: (*bench).untar},
		{name: "clone", title: "git clone, entries", tree: "/clone", prepare: (*bench).commitSources, run: (*bench).clone},
		{name: "pip", title: "pip install, entries", tree: "/venv/lib", prepare: (*bench).makeVenv, run: (*bench).pipInstall},
		{name: "rm", title: "rm -r, entries", prepare: (*bench).provideTree, run: (*bench).removeTree},
	}
	for i := range all {
		all[i].groups = []string{"programs"}
	}
	return all
}

// packSources keeps an archive of two trees of Go's sources in memory, so that unpacking reads nothing from the disk.
func (b *bench) packSources(ctx context.Context, _ *workload) error {
	out, err := b.stage.run(ctx, nil, "tar", "-c", "-C", b.GoRoot+"/src", "--mode=u+w", "net", "encoding")
	b.archive = []byte(out)
	return err
}

func (b *bench) untar(ctx context.Context, _ *workload) (int, error) {
	return b.unpack(ctx, b.writer+"/untar")
}

// unpack unpacks the archive into a new directory, and returns the number of its entries.
func (b *bench) unpack(ctx context.Context, dir string) (int, error) {
	if err := os.Mkdir(dir, 0o755); err != nil {
		return 0, err
	}
	out, err := b.stage.run(ctx, bytes.NewReader(b.archive), "tar", "-xv", "--no-same-owner", "-C", dir)
	return strings.Count(out, "\n"), err
}

// commitSources makes a local repository of the same sources.
func (b *bench) commitSources(ctx context.Context, w *workload) error {
	err := b.packSources(ctx, w)
	if err == nil {
		_, err = b.unpack(ctx, filepath.Join(b.Dir, "origin"))
	}
	for _, command := range []string{"init -q", "add .", "commit -q -m sources", "repack -q -d"} {
		if err == nil {
			args := []string{"-C", filepath.Join(b.Dir, "origin"), "-c", "user.name=compare", "-c", "user.email=compare@example.com"}
			_, err = b.stage.run(ctx, nil, "git", append(args, strings.Fields(command)...)...)
		}
	}
	return err
}

func (b *bench) clone(ctx context.Context, w *workload) (int, error) {
	_, err := b.stage.run(ctx, nil, "git", "clone", "-q", "--no-local", filepath.Join(b.Dir, "origin"), b.writer+w.tree)
	return 0, err
}

func (b *bench) makeVenv(ctx context.Context, _ *workload) error {
	_, err := b.stage.run(ctx, nil, "python3", "-m", "venv", "--without-pip", b.writer+"/venv")
	return err
}

// pipInstall runs pip install for the wheels that come with Python, which needs no network.
func (b *bench) pipInstall(ctx context.Context, _ *workload) (int, error) {
	_, err := b.stage.run(ctx, nil, b.writer+"/venv/bin/python", "-m", "ensurepip")
	return 0, err
}

func (b *bench) provideTree(ctx context.Context, w *workload) (err error) {
	if err = b.packSources(ctx, w); err == nil {
		b.written[w.files], err = b.unpack(ctx, b.writer+"/rm")
	}
	return err
}

func (b *bench) removeTree(ctx context.Context, w *workload) (int, error) {
	_, err := b.stage.run(ctx, nil, "rm", "-r", b.writer+"/rm")
	return b.written[w.files], err
}

// countEntries returns the number of names below a directory, which must not be empty.
func countEntries(dir string) (int, error) {
	n := -1
	err := filepath.WalkDir(dir, func(_ string, _ fs.DirEntry, err error) error {
		n++
		return err
	})
	if err == nil && n == 0 {
		err = errors.New(dir + " is empty")
	}
	return n, err
}
