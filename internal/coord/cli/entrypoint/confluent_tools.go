package entrypoint

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"gopherwood/client"
	"gopherwood/internal/platform/concurrent"
	"gopherwood/internal/platform/textfile"
)

// readyPause is the time between two attempts of cub zk-ready.
const readyPause = 200 * time.Millisecond

// cub is "cub zk-ready SERVERS SECONDS": it waits until a server grants a session.
func (c *call) cub() int {
	if len(c.args) != 3 || c.args[0] != "zk-ready" {
		return c.fail(exitUsage, errors.New("this cub has only one command: cub zk-ready HOST:PORT SECONDS"))
	}
	seconds, err := strconv.ParseUint(c.args[2], 10, 31)
	if err != nil {
		return c.fail(exitUsage, fmt.Errorf("%q is not a timeout; give seconds, such as 30", c.args[2]))
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Duration(seconds)*time.Second)
	defer cancel()
	for {
		session, err := client.Connect(ctx, c.args[1], client.Options{ConnectRounds: 1})
		if err == nil {
			session.Close()
			return exitOK
		}
		if !concurrent.Sleep(ctx, readyPause) {
			return c.fail(exitFailed, fmt.Errorf("%s is not ready after %d s: %w", c.args[1], seconds, err))
		}
	}
}

// kafkaTLSKeys turns the keys of Kafka's -zk-tls-config-file into ZooKeeper's system properties.
var kafkaTLSKeys = strings.NewReplacer("ssl.client.enable", "client.secure", "keystore", "keyStore", "truststore", "trustStore",
	"enabled.protocols", "enabledProtocols", "cipher.suites", "ciphersuites")

// zookeeperShell is Kafka's wrapper of zkCli.sh.
func (c *call) zookeeperShell() int {
	if len(c.args) == 0 {
		return c.fail(exitFailed, errors.New("usage: zookeeper-shell HOST:PORT[/PATH] [-zk-tls-config-file FILE] [COMMAND]"))
	}
	flags, command := c.getenv("KAFKA_OPTS"), c.args[1:]
	if len(command) > 1 && command[0] == "-zk-tls-config-file" {
		text, err := textfile.Read(command[1], maxSecretBytes)
		if err != nil {
			return c.fail(exitFailed, fmt.Errorf("-zk-tls-config-file: %w", err))
		}
		for l := range strings.Lines(text) {
			if key, value, ok := strings.Cut(strings.TrimSpace(l), "="); ok && strings.HasPrefix(key, "zookeeper.") {
				flags += " -D" + kafkaTLSKeys.Replace(strings.TrimSpace(key)) + "=" + strings.TrimSpace(value)
			}
		}
		command = command[2:]
	}
	c.setenv("CLIENT_JVMFLAGS", c.getenv("CLIENT_JVMFLAGS")+" "+flags)
	return c.gopherwood(append([]string{"zkcli", "-server", c.args[0]}, command...))
}
