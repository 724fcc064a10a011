package main

import (
	"fmt"
	"io"
	"net/http"
	"strings"
)

// listWatches is the workload in which an operator lists a server's n watches by path. Gopherwood is asked on its admin
// port. ZooKeeper's needs Jetty, so it is asked for the same list with the four-letter word.
func listWatches(n int) preparation {
	return func(f *fixture) (round, error) {
		paths := children(root, n)
		if err := f.create(paths, nil); err != nil {
			return nil, err
		}
		watchers, err := f.open(1, 0)
		if err != nil {
			return nil, err
		}
		if err := setWatches(watchers[0], paths); err != nil {
			return nil, err
		}
		listings := closedLoop(1, 0, func(int) error {
			listing, err := watchesByPath(f.ensemble)
			if err != nil {
				return err
			}
			return expectCount("watched paths", strings.Count(listing, root+"/"), n)
		})
		return func(s *stopwatch) error {
			if err := watchers[0].ping(); err != nil {
				return err
			}
			return listings(s)
		}, nil
	}
}

func watchesByPath(e *ensemble) (string, error) {
	if e.isZooKeeper {
		return askWord(e.servers[0], "wchp")
	}
	// A connection for each request, as the four-letter word has.
	client := &http.Client{Timeout: sessionTimeout, Transport: &http.Transport{DisableKeepAlives: true}}
	response, err := client.Get("http://" + e.admin + "/commands/watches_by_path")
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return "", fmt.Errorf("watches_by_path: %s", response.Status)
	}
	body, err := io.ReadAll(response.Body)
	return string(body), err
}

func expectCount(what string, got, want int) error {
	if got != want {
		return fmt.Errorf("got %d %s, want %d", got, what, want)
	}
	return nil
}
