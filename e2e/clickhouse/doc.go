// Package clickhouse runs ClickHouse's own ZooKeeper client against three servers, with and without keeperExtensions.
// ClickHouse is embedded in a Python process by the package chdb-core; `make clickhouse` installs it and runs the tests.
// docs/guides/clickhouse.md lists what an embedded ClickHouse cannot do.
package clickhouse
