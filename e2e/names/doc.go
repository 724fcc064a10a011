// Package names has services register as their users have them do, with Apache Curator and kazoo, and asks for them with the programs
// that docs/guides/service-discovery.md names, set up as it says there.
package names
