package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"
	"unicode"

	arkbench "gopherwood/internal/ark/bench"
)

var errSlow = fmt.Errorf("the rest of a round was left out after %v; does something else use the machine?", roundTime)

// round measures everything once.
func (o *settings) round(ctx context.Context, t *table, n int) error {
	ctx, cancel := context.WithTimeoutCause(ctx, roundTime, errSlow)
	defer cancel()
	r := &round{settings: o, table: t, number: n + 1, disk: make(map[string]float64)}
	turns := []turn{{onlyDisk, r.raw}, {onlyArk, r.ark}, {onlySeaweed, r.seaweed}}
	if n%2 == 1 {
		slices.Reverse(turns[1:]) // so that what else goes on meets both
	}
	for _, turn := range turns {
		if !slices.Contains(o.only, turn.name) {
			continue
		}
		s, err := newStage(o.dir)
		if err != nil {
			return err
		}
		err = turn.run(ctx, s)
		if err != nil {
			if cause := context.Cause(ctx); cause != nil && !errors.Is(err, cause) {
				err = fmt.Errorf("%w (%w)", cause, err)
			}
			err = s.explain(err)
		}
		if err := errors.Join(err, s.close()); err != nil {
			return err
		}
	}
	return nil
}

// turn is one of those that are measured.
type turn struct {
	name string // as -only has it
	run  func(context.Context, *stage) error
}

const theDisk = "the disk"

// round is a round under way.
type round struct {
	*settings
	table  *table
	number int
	disk   map[string]float64 // what the disk did in it, by load
}

func (r *round) raw(ctx context.Context, s *stage) error {
	d, err := newDisk(ctx, s.dir)
	if err != nil {
		return err
	}
	return r.measure(ctx, s, theDisk, d.loads())
}

func (r *round) ark(ctx context.Context, s *stage) error {
	s.profiles = r.profiles
	g, err := startGopherwood(ctx, s, r.program)
	if err != nil {
		return err
	}
	err = r.measure(ctx, s, "Gopherwood", loads(arkbench.Client{Ark: g.c}, "a"))
	return errors.Join(err, g.Close())
}

func (r *round) seaweed(ctx context.Context, s *stage) error {
	w, err := startSeaweed(ctx, s, r.weed.path)
	if err != nil {
		return err
	}
	err = r.measure(ctx, s, "SeaweedFS, fsync", loads(w, "a"))
	if err == nil {
		err = r.measure(ctx, s, "SeaweedFS, no fsync", smallFiles(&seaweed{c: w.c}, "b"))
	}
	return errors.Join(err, w.Close())
}

// measure carries out loads and notes what they came to.
func (r *round) measure(ctx context.Context, s *stage, of string, loads []load) error {
	for i := range loads {
		l := &loads[i]
		if err := settle(s.dir); err != nil {
			return err
		}
		if err := s.profile(fileName(fmt.Sprintf("%d %s", r.number, l.name))); err != nil {
			return err
		}
		before, err := s.used()
		if err != nil {
			return err
		}
		began := time.Now()
		done, err := l.run(ctx)
		took := time.Since(began)
		if err != nil {
			return fmt.Errorf("%s: %s: %w", of, l.name, err)
		}
		after, err := s.used()
		if err = errors.Join(err, s.profile("")); err != nil {
			return err
		}
		rate := done / took.Seconds()
		row := r.table.row(l, of)
		row.rates = append(row.rates, rate)
		row.costs = append(row.costs, float64((after-before).Microseconds())/done)
		if limit := r.disk[l.limit]; limit > 0 {
			row.shares = append(row.shares, rate*l.times/limit)
		}
		if of == theDisk {
			r.disk[l.name] = rate
		}
		fmt.Fprintf(os.Stderr, "round %d, %s: %s: %s %s a second\n", r.number, of, l.name, number(rate), l.unit)
	}
	return nil
}

// fileName is a text as part of a file's name.
func fileName(s string) string {
	other := func(c rune) bool { return !unicode.IsLetter(c) && !unicode.IsDigit(c) }
	return strings.Join(strings.FieldsFunc(s, other), "-")
}
