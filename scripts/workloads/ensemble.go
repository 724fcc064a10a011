package main

import (
	"flag"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"gopherwood/internal/coord/wire"
)

// An ensemble is the running servers of one system.
type ensemble struct {
	name        string
	isZooKeeper bool
	servers     []string // client addresses
	tlsServers  []string // in the same order
	pids        []int
	admin       string // the admin port of servers[0]; ZooKeeper runs without one
	dns         string

	follower int // an index into servers
	meter    meter
}

// addFlags declares the flags that both ensembles have.
func (e *ensemble) addFlags(prefix string) {
	flag.Func(prefix, "client `addresses`, separated by commas", func(list string) error {
		e.servers = strings.Split(list, ",")
		return nil
	})
	flag.Func(prefix+"-tls", "TLS client `addresses`, in the same order", func(list string) error {
		e.tlsServers = strings.Split(list, ",")
		return nil
	})
	flag.Func(prefix+"-pids", "the servers' process `IDs`, separated by commas", func(list string) error {
		for text := range strings.SplitSeq(list, ",") {
			pid, err := strconv.Atoi(text)
			if err != nil {
				return err
			}
			e.pids = append(e.pids, pid)
		}
		return nil
	})
}

// inspect checks the flags, and finds the servers' threads and a follower.
func (e *ensemble) inspect(setup string) error {
	if len(e.servers) == 0 || len(e.pids) != len(e.servers) {
		return fmt.Errorf("give the address and the process ID of each %s server; see -help", e.name)
	}
	if setup == setupTLS && len(e.tlsServers) != len(e.servers) {
		return fmt.Errorf("give the TLS address of each %s server; see -help", e.name)
	}
	meter, err := newProcessMeter(e.pids)
	if err != nil {
		return err
	}
	e.meter = meter
	for i, server := range e.servers {
		answer, err := askWord(server, "srvr")
		if err != nil {
			return err
		}
		if wire.WordFields(answer, ": ")["Mode"] == "follower" {
			e.follower = i
			return nil
		}
	}
	return fmt.Errorf("%s has no follower; start three servers", e.name)
}

// askWord returns a server's answer to a four-letter word.
func askWord(server, word string) (string, error) {
	conn, err := net.DialTimeout("tcp", server, sessionTimeout)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(sessionTimeout)); err != nil {
		return "", err
	}
	return wire.AskWord(conn, word, maxReplyBytes)
}
