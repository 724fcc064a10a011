package main

import (
	"testing"
	"time"
)

func TestParseFio(t *testing.T) {
	const report = `note: something
{"jobs": [{"read": {"io_bytes": 0, "runtime": 0}, "write": {"io_bytes": 8192, "runtime": 1500},
"job_runtime": 3000, "usr_cpu": 2.5, "sys_cpu": 7.5}]}`
	want := fioResult{bytes: 8192, took: 1500 * time.Millisecond, cpu: 300 * time.Millisecond}
	if got, err := parseFio([]byte(report)); got != want || err != nil {
		t.Errorf("got %+v, %v, want %+v", got, err, want)
	}
	for _, bad := range []string{"", "fio: no such file", `{"jobs": [{}]}`} {
		if _, err := parseFio([]byte(bad)); err == nil {
			t.Errorf("%q is accepted", bad)
		}
	}
}
