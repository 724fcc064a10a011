package arkcmd

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/spf13/cobra"

	"gopherwood/ark"
	"gopherwood/internal/platform/cliutil"
)

const arkCacheHelp = `Without DIR it lists all caches, and with DIR those that it is in. --bytes and --max-age make DIR
a cache, and replace both of its limits. Files below a cache do without the trash, and are deleted for good when they
have not been used for --max-age, or are the least recently used beyond --bytes. Opening, changing or touching a file
uses it. Open files and directories stay. --off makes DIR an ordinary directory again.`

func newArkCacheCmd() *cobra.Command {
	s := &arkShell{}
	var cache ark.Cache
	var off, force bool
	validate := func(cmd *cobra.Command, args []string) error {
		switch limited := cache != (ark.Cache{}); {
		case limited && off, force && !limited:
			return errors.New("give --bytes or --max-age, perhaps with --force, or else --off")
		case limited || off || len(args) > 0:
			return paths(1)(cmd, args)
		}
		return nil
	}
	showOrSet := func(ctx context.Context, c *ark.Client, args []string) ([]ark.Cache, error) {
		if len(args) == 0 {
			return c.Caches().All(ctx)
		}
		if off || cache != (ark.Cache{}) {
			cache.Path = args[0]
			if err := c.Caches().Set(ctx, cache, force); err != nil {
				return nil, err
			}
		}
		return c.Caches().Of(ctx, args[0])
	}
	cmd := s.adminCommand("cache [DIR]", "Show or set the directories that are caches", arkCacheHelp, validate,
		s.reporting(showOrSet, writeCaches))
	f := cmd.Flags()
	f.Var(cliutil.Size{Bytes: &cache.MaxBytes, Min: 1, Max: 1 << 60}, "bytes", "limit for all files, such as 500GiB")
	cliutil.DurationVar(f, &cache.MaxAge, "max-age", 0, "time after its last use at which a file is deleted")
	cliutil.AtLeast(f, "max-age", time.Second)
	f.BoolVar(&force, "force", false, "mark a directory that has files, which can then be deleted")
	f.BoolVar(&off, "off", false, "stop evicting files, and keep them")
	return cmd
}

func writeCaches(w io.Writer, all []ark.Cache) {
	t := newTable(w, "USED", "MAX-BYTES", "FILES", "MAX-AGE", "DIRECTORY")
	for _, c := range all {
		maxBytes, maxAge := "", ""
		if c.MaxBytes > 0 {
			maxBytes = bytesOf(c.MaxBytes)
		}
		if c.MaxAge > 0 {
			maxAge = c.MaxAge.String()
		}
		t.row(bytesOf(c.Bytes), maxBytes, c.Files, maxAge, c.Path)
	}
	t.flush()
}
