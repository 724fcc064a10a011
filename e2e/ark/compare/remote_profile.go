package main

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"time"
)

// remoteProfile takes CPU profiles of a process that serves net/http/pprof.
//
// That handler wants the duration in advance, which is not known. But it also ends the profile, and sends it, when the
// client closes its sending half of the connection.
type remoteProfile struct {
	address string
	name    string
	conn    *net.TCPConn // nil: no profile is being taken
}

// into ends the present profile, and begins another unless its name is empty.
func (p *remoteProfile) into(name string) error {
	if p.conn != nil {
		err := errors.Join(p.save(), p.conn.Close())
		if p.conn = nil; err != nil {
			return err
		}
	}
	if name == "" {
		return nil
	}
	conn, err := net.Dial("tcp", p.address)
	if err != nil {
		return err
	}
	p.name, p.conn = name, conn.(*net.TCPConn)
	_, err = fmt.Fprintf(conn, "GET /debug/pprof/profile?seconds=%.0f HTTP/1.0\r\n\r\n", roundTime.Seconds())
	return err
}

func (p *remoteProfile) save() error {
	if err := errors.Join(p.conn.CloseWrite(), p.conn.SetDeadline(time.Now().Add(giveUp))); err != nil {
		return err
	}
	response, err := http.ReadResponse(bufio.NewReader(p.conn), nil)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return err
	}
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("profile of %s: %s: %s", p.address, response.Status, body)
	}
	return os.WriteFile(p.name, body, 0o644)
}
