// Command prebuild builds the programs of the named ensemble targets, so that no test has to wait for a compiler.
package main

import (
	"fmt"
	"log"
	"os"

	"gopherwood/e2e/internal/ensemble"
)

func main() {
	for _, target := range os.Args[1:] {
		path, err := ensemble.Binary(ensemble.Target(target))
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(path)
	}
}
