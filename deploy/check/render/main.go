// Command render writes what is made, not written: the charts' dashboards and shared templates, and the manifests
// that need no Helm, from the chart and its default values:
//
//	go run ./render CHART FILE
package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"gopherwood/deploy/check/chart"
)

func main() {
	if len(os.Args) != 3 {
		fmt.Fprintln(os.Stderr, "render: name the chart's folder and the file to write")
		os.Exit(2)
	}
	var err error
	charts := filepath.Dir(os.Args[1])
	for name, write := range chart.Generated(charts) {
		err = errors.Join(err, write(filepath.Join(charts, name)))
	}
	if err == nil {
		err = chart.WritePlain(os.Args[1], os.Args[2])
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "render:", err)
		os.Exit(1)
	}
}
