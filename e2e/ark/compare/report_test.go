package main

import (
	"testing"
	"time"
)

func TestNewResult(t *testing.T) {
	got := newResult("a", "b", 1000, 2*time.Second, usage{cpu: time.Second, machineCPU: 2 * time.Second, diskBytes: 4096000, requests: 3000, flushes: 250})
	if want := (result{"a", "b", 500, 1000, 4, 0.5, 2, 3, 0.25}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestReport(t *testing.T) {
	r := report{
		{onlyDisk, "read", 9000, 1, 4, 0, 2, 3, 0.25},
		{onlyGluster, "read", 400, 2, 4, 0, 2, 3, 0.25},
		{onlyMoose, "read", 100, 3, 4, 0, 2, 3, 0.25},
		{onlyArk, "read", 100, 10, 4, 0.1, 2, 3, 0.25},
		{onlyArk, "read", 300, 20, 8, 0.5, 2, 3, 0.25},
		{arkBaseline, "read", 500, 5, 4, 0, 2, 3, 0.25},
		{onlyArk, "batch", 2000, 1, 4, 0, 2, 3, 0.25},
	}
	want := `
| workload | system       | per second    | seconds | CPU µs/op | requests/op | flushes/op | disk KiB/op | other CPUs         | Ark / fastest three-replica peer | Ark / baseline |
| -------- | ------------ | ------------- | ------- | --------- | ----------- | ---------- | ----------- | ------------------ | -------------------------------- | -------------- |
| Read     | Ark          | 200 (100–300) | 2.00    | 15.0      | 3.00        | 0.25       | 6.00        | 0.30 (0.10–0.50) ! | 0.50 (GlusterFS)                 | 0.40           |
| Read     | Ark baseline | 500           | 2.00    | 5.00      | 3.00        | 0.25       | 4.00        | 0.00               | 1.25 (GlusterFS)                 |                |
| Read     | MooseFS      | 100           | 2.00    | 3.00      | 3.00        | 0.25       | 4.00        | 0.00               |                                  |                |
| Read     | GlusterFS    | 400           | 2.00    | 2.00      | 3.00        | 0.25       | 4.00        | 0.00               |                                  |                |
| Read     | disk         | 9000          | 2.00    | 1.00      | 3.00        | 0.25       | 4.00        | 0.00               |                                  |                |
| Batch    | Ark          | 2000          | 2.00    | 1.00      | 3.00        | 0.25       | 4.00        | 0.00               | 5.00 (GlusterFS, read)           |                |
`
	rows := []workload{{name: "read", title: "Read"}, {name: "batch", title: "Batch", versus: "read"}}
	if got := "\n" + r.table(rows); got != want {
		t.Errorf("got%s\nwant%s", got, want)
	}
}
