// Package zkcli is the command zkcli, which has the arguments, commands and output of ZooKeeper's zkCli.sh.
package zkcli
