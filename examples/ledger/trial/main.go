// Command trial measures and stresses three ledger processes on this machine.
// `make ledger-kills` and `make ledger-sizes` run it.
//
//	trial --ledger BINARY --megabytes 500    restart time, heap, and the catch-up of a wiped member at that state size
//	trial --ledger BINARY --kills 100        SIGKILL under load; then every member must match the clients' record
//
// It needs free space of six times the state size. The data is deleted afterwards; after a failure the
// servers' logs are kept.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"
)

func main() {
	binary := flag.String("ledger", "", "the ledger binary")
	dir := flag.String("dir", "", "where to create the data directories (default: the temporary directory)")
	megabytes := flag.Int64("megabytes", 0, "state size to measure at")
	kills := flag.Int("kills", 0, "number of kill rounds")
	flag.Parse()
	if *binary == "" || (*megabytes > 0) == (*kills > 0) {
		log.Fatal("trial: give --ledger, and either --megabytes or --kills")
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	err := withCluster(ctx, *binary, *dir, func(ctx context.Context, c *cluster) error {
		if *kills > 0 {
			return killUnderLoad(ctx, c, *kills)
		}
		return measure(ctx, c, *megabytes*1e6)
	})
	if err != nil {
		log.Fatal("trial: ", err)
	}
}

// withCluster runs a trial on a new cluster. The trial's context ends if a server exits without being killed.
func withCluster(ctx context.Context, binary, parent string, trial func(context.Context, *cluster) error) error {
	dir, err := os.MkdirTemp(parent, "ledger-trial-")
	if err != nil {
		return err
	}
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	c := newCluster(binary, dir, fail)
	c.start(c.servers...)
	if err = c.awaitHealthy(ctx); err == nil {
		err = trial(ctx, c)
	}
	c.kill(c.servers...)
	if err = cmp.Or(context.Cause(ctx), err); err == nil {
		return os.RemoveAll(dir)
	}
	for _, s := range c.servers {
		err = errors.Join(err, os.RemoveAll(s.dir))
	}
	return fmt.Errorf("%w\nthe servers' logs are in %s", err, dir)
}
