package cliutil

import (
	"bytes"

	"github.com/spf13/pflag"
)

// DryRunNote ends the output of a command with --dry-run.
const DryRunNote = "dry run: nothing was changed"

// DryRunVar declares --dry-run. shows says what the command does instead.
func DryRunVar(f *pflag.FlagSet, p *bool, shows string) {
	f.BoolVar(p, "dry-run", false, shows+", and change nothing")
}

// MarkDryRun returns a result whose JSON object has "dry_run":true if dryRun is set.
func MarkDryRun(result any, dryRun bool) any {
	if dryRun {
		return dryRunResult{result}
	}
	return result
}

type dryRunResult struct{ result any }

// MarshalJSON implements json.Marshaler.
func (r dryRunResult) MarshalJSON() ([]byte, error) {
	text, err := JSON(r.result)
	fields, isObject := bytes.CutSuffix(text, []byte("}"))
	if err != nil || !isObject {
		return text, err
	}
	if len(fields) > len("{") {
		fields = append(fields, ',')
	}
	return append(fields, `"dry_run":true}`...), nil
}
