// Package systemd runs the commands of docs/install/packages.md and of Ark's tutorial with the real packages, on
// machines from deploy/lab/machines that boot Debian and systemd. `make packages-test` runs it; without that,
// its tests are skipped.
//
// Each test boots its own machines. Clients write while the servers are restarted. The tests fail on a lost write, and
// log the longest write pause of each operation without judging it.
//
// The machines share the host's kernel, so a reboot keeps the page cache. The RPM is installed on Debian too.
package systemd
