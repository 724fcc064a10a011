package main

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"time"
)

// A plan says how workloads are measured.
type plan struct {
	rounds        int
	length        time.Duration
	warmup        time.Duration
	snapshotBytes int
	binary        string
	tls           *tls.Config
}

// A cost is the usage per operation in one round.
type cost struct {
	cpuMicros float64
	diskBytes float64 // per server
}

// A comparison has the costs of each round. Those at the same index were measured one after the other.
type comparison struct {
	gopherwood []cost
	zookeeper  []cost
}

// trust makes TLS sessions verify their servers with the certificates in a file.
func (p *plan) trust(file string) error {
	certificates, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	p.tls = &tls.Config{RootCAs: x509.NewCertPool()}
	if !p.tls.RootCAs.AppendCertsFromPEM(certificates) {
		return errors.New("the file has no PEM certificate")
	}
	return nil
}

// compare measures a workload on both ensembles in turns, and removes its znodes and sessions.
func (p *plan) compare(w workload, gopherwood, zookeeper *ensemble) (c comparison, err error) {
	theirs := p.newFixture(zookeeper, w.setup)
	defer func() { err = errors.Join(err, theirs.remove()) }()
	theirRound, err := theirs.warmUp(w.prepare, p.warmup)
	if err != nil {
		return c, err
	}

	ours := p.newFixture(gopherwood, w.setup)
	defer func() { err = errors.Join(err, ours.remove()) }()
	ourRound, err := ours.warmUp(w.prepare, p.length)
	if err != nil {
		return c, err
	}
	warmedUp := time.Now()

	for range p.rounds {
		theirCost, err := p.measure(theirRound, zookeeper)
		if err != nil {
			return c, err
		}
		// The history of the preparation is not part of the first round.
		if _, err := gopherwood.meter.settle(time.Until(warmedUp.Add(historyDelay))); err != nil {
			return c, err
		}
		ourCost, err := p.measure(ourRound, gopherwood)
		if err != nil {
			return c, err
		}
		c.zookeeper = append(c.zookeeper, theirCost)
		c.gopherwood = append(c.gopherwood, ourCost)
	}
	return c, nil
}

// measure runs one round.
func (p *plan) measure(r round, e *ensemble) (cost, error) {
	s := &stopwatch{meter: e.meter, length: p.length}
	if err := r(s); err != nil {
		return cost{}, fmt.Errorf("%s: %w", e.name, err)
	}
	return cost{
		cpuMicros: float64(s.used.cpu) / float64(time.Microsecond) / s.ops,
		diskBytes: float64(s.used.diskBytes) / float64(len(e.servers)) / s.ops,
	}, nil
}
