package shell

import (
	"context"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"gopherwood/client"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/textfile"
	"gopherwood/zk"
)

func newMultiCmd() *cobra.Command {
	s := &Shell{}
	cmd := s.command("multi OPERATION…", "Run several operations as one atomic transaction",
		`Each argument is one operation. "-" reads operations from standard input and "@file" from a file, one per
line; # starts a comment.

  create PATH [DATA]
  set PATH DATA [VERSION]
  delete PATH [VERSION]
  check PATH [VERSION]

Put DATA that contains spaces in double quotes, with Go escapes. The paths of created znodes are printed.`,
		cobra.MinimumNArgs(1), func(cmd *cobra.Command, args []string) error {
			var txn client.Txn
			for _, arg := range args {
				if err := parseTxn(&txn, arg, cmd.InOrStdin()); err != nil {
					return err
				}
			}
			return s.with(cmd, func(ctx context.Context, c *client.Client) error {
				if n := txn.Len(); s.dryRun {
					if err := rehearse(ctx, c, &txn); err != nil {
						return err
					}
					return s.wouldDo(cmd.OutOrStdout(), map[string]any{"operations": n}, "the transaction would succeed")
				}
				results, err := c.Multi(ctx, &txn)
				if err != nil {
					return err
				}
				return s.results(cmd.OutOrStdout(), results)
			})
		})
	cliutil.DryRunVar(cmd.Flags(), &s.dryRun, "check that the transaction would succeed")
	return cmd
}

// results prints what a transaction did.
func (s *Shell) results(out io.Writer, results []client.TxnResult) error {
	type result struct {
		Path string    `json:"path,omitempty"`
		Stat *jsonStat `json:"stat,omitempty"`
	}
	list, created := []result{}, []byte{}
	for _, r := range results {
		o := result{Path: r.Path}
		if r.Stat != (zk.Stat{}) {
			o.Stat = jsonStatOf(r.Stat)
		}
		if r.Path != "" {
			created = fmt.Appendln(created, r.Path)
		}
		list = append(list, o)
	}
	return s.emitf(out, list, "%s", created)
}

// parseTxn appends the operations of one argument.
func parseTxn(txn *client.Txn, arg string, stdin io.Reader) error {
	if arg != "-" && !strings.HasPrefix(arg, "@") {
		return parseOp(txn, arg)
	}
	b, err := readData(arg, stdin)
	if err != nil {
		return err
	}
	text, err := textfile.Clean(b)
	if err != nil {
		return cliutil.Usagef("the operations in %s: %w", arg, err)
	}
	for line := range strings.Lines(text) {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		if err := parseOp(txn, line); err != nil {
			return err
		}
	}
	return nil
}

func parseOp(txn *client.Txn, line string) error {
	words, err := splitWords(line)
	if err != nil || len(words) < 2 {
		return cliutil.Usagef("operation %q: must be create, set, delete or check, then a path, then data or a version", line)
	}
	name, path, rest := words[0], words[1], words[2:]
	if !slices.Contains([]string{"create", "set", "delete", "check"}, name) {
		return cliutil.Usagef("operation %q: must be create, set, delete or check", name)
	}
	if err := checkPath(path); err != nil {
		return err
	}
	if name == "set" && len(rest) == 0 {
		return cliutil.Usagef("operation %q: the new data is missing", line)
	}
	var data []byte
	if (name == "set" || name == "create") && len(rest) > 0 {
		data, rest = []byte(rest[0]), rest[1:]
	}
	version := client.AnyVersion
	if name != "create" && len(rest) > 0 {
		v, err := strconv.ParseInt(rest[0], 10, 32)
		if err != nil || v < int64(client.AnyVersion) {
			return cliutil.Usagef("operation %q: version %q is not a number from -1 to 2147483647", line, rest[0])
		}
		version, rest = int32(v), rest[1:]
	}
	if len(rest) > 0 {
		return cliutil.Usagef("operation %q: unexpected argument %q", line, rest[0])
	}
	switch name {
	case "create":
		txn.Create(path, data, client.CreateOptions{})
	case "set":
		txn.Set(path, data, version)
	case "delete":
		txn.Delete(path, version)
	case "check":
		txn.Check(path, version)
	}
	return nil
}

// wordPattern matches a text in double quotes, or else everything up to the next space.
var wordPattern = regexp.MustCompile(`"(?:\\.|[^"\\])*"|[^ \t]+`)

// splitWords splits at spaces; a word in double quotes may hold some.
func splitWords(s string) (words []string, err error) {
	words = wordPattern.FindAllString(s, -1)
	for i, word := range words {
		if word[0] == '"' && err == nil {
			words[i], err = strconv.Unquote(word)
		}
	}
	return words, err
}
