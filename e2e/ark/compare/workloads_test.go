package main

import (
	"slices"
	"strings"
	"testing"
)

func TestSelectWorkloads(t *testing.T) {
	for rows, want := range map[string]string{
		"write1,read1,read1": "read1 write1",
		"remove,ls":          "ls remove-1x1 remove-8x1 remove-8x8",
		"reads":              "randread batch-go batch-python randread-128k read1 epoch epoch-python",
		"kv-put,kv-get-1m":   "kv-get-1m kv-put-64k kv-put-1m kv-put-16m",
		"ls,nothing":         "",
	} {
		selected, err := selectWorkloads(sizes{}, strings.Split(rows, ","))
		var got []string
		for _, w := range selected {
			got = append(got, w.name)
		}
		if strings.Join(got, " ") != want || (err != nil) != (want == "") {
			t.Errorf("-rows %s: got %v, %v, want %q", rows, got, err, want)
		}
	}
}

func TestReleasedRowsExist(t *testing.T) {
	const released = "write1,read1,write4,read4,randread,overwrite,overwrite-fsync,create,smallread,remove"
	if _, err := selectWorkloads(sizes{}, strings.Split(released, ",")); err != nil {
		t.Error(err)
	}
}

func TestRowsOfSystems(t *testing.T) {
	rows, err := selectWorkloads(sizes{}, []string{"batch-go", "batch-python", "epoch-python", "kv-get-1m", "untar"})
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		job  job
		want []string
	}{
		{job{System: onlyArk, HasSocket: true, HasCaches: true},
			[]string{"batch-go", "batch-python", "epoch-python", "kv-get-1m"}},
		{job{System: arkBaseline}, []string{"batch-go"}},
		{job{System: onlyMoose}, []string{"epoch-python", "kv-get-1m"}},
	} {
		if got := c.job.with(rows, true).Rows; !slices.Equal(got, c.want) {
			t.Errorf("%s reads with %v, want %v", c.job.System, got, c.want)
		}
		if got := c.job.with(rows, false).Rows; !slices.Equal(got, []string{"untar"}) {
			t.Errorf("%s writes with %v, want untar", c.job.System, got)
		}
	}
}
