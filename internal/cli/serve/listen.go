package serve

import (
	"log/slog"
	"net"
	"os"
	"syscall"
	"time"

	"gopherwood/internal/cli/cliutil"
	"gopherwood/internal/sock"
	"gopherwood/internal/zoocfg"
)

// keepAliveEvery is how often a silent client's connection is probed if clientTcpKeepAlive asks for it. Sessions have
// timeouts of their own.
const keepAliveEvery = 15 * time.Second

// listenClients is listen with what the configuration file says of clients' connections.
func (s *settings) listenClients(flag, key, host string, port int) (net.Listener, error) {
	l, err := listen(flag, key, host, port)
	if err != nil {
		return nil, err
	}
	if s.file.Backlog > 0 {
		if err := setBacklog(l, s.file.Backlog); err != nil {
			l.Close()
			return nil, cliutil.Usagef("clientPortListenBacklog=%d: %v; remove it", s.file.Backlog, err)
		}
	}
	if s.file.KeepAlive {
		return keptAlive{l}, nil
	}
	return sock.WrapListener(l)
}

// setBacklog bounds the connections that wait to be accepted: listening a second time changes nothing else.
func setBacklog(l net.Listener, n int) error {
	sc, ok := l.(syscall.Conn)
	if !ok {
		return nil
	}
	raw, err := sc.SyscallConn()
	if err != nil {
		return err
	}
	var failed error
	if err := raw.Control(func(fd uintptr) { failed = syscall.Listen(int(fd), n) }); err != nil {
		return err
	}
	return failed
}

// keptAlive is a listener whose connections the system probes when they are silent.
type keptAlive struct{ net.Listener }

// Accept implements net.Listener.
func (k keptAlive) Accept() (net.Conn, error) {
	c, err := k.Listener.Accept()
	if t, ok := c.(*net.TCPConn); ok && err == nil {
		if err := t.SetKeepAliveConfig(net.KeepAliveConfig{Enable: true, Idle: keepAliveEvery, Interval: keepAliveEvery}); err != nil {
			slog.Debug("setting keep-alive", "error", err)
		}
	}
	return c, err
}

// explainKeys names the lines of the configuration file, and the system properties of the environment, that do nothing or
// something else than they say. Only what somebody should change is a warning.
func (s *settings) explainKeys(log *slog.Logger) {
	cliutil.WarnOfVariables(os.Environ(), log)
	f := s.file
	for _, text := range f.Warnings {
		log.Warn(text)
	}
	for _, mistake := range []error{f.Secure.Mistake, f.Secure.QuorumMistake} {
		if mistake != nil {
			log.Warn("invalid TLS setting, fatal if TLS is enabled: " + mistake.Error())
		}
	}
	for _, key := range f.Unknown {
		log.Warn(key+" is an unknown key and is ignored (ZooKeeper would set it as a system property); correct or remove it", "key", key)
	}
	for _, key := range f.Ignored {
		why, remedy := zoocfg.Why(key)
		if remedy {
			log.Warn(why, "key", key)
		} else {
			log.Info(why, "key", key)
		}
	}
	if len(f.Properties) > 0 {
		log.Info("ignoring these system properties (-D) from the environment", "properties", f.Properties)
	}
}
