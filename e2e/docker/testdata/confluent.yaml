# An ensemble in the manner of Confluent's examples, in which each server has ports of its own.
services:
  zk1: &zk
    image: $IMAGE-confluent
    environment: &environment
      ZOOKEEPER_SERVER_ID: 1
      ZOOKEEPER_CLIENT_PORT: 12181
      ZOOKEEPER_INIT_LIMIT: 5
      ZOOKEEPER_SYNC_LIMIT: 2
      ZOOKEEPER_SERVERS: zk1:12888:13888;zk2:22888:23888;zk3:32888:33888
  zk2:
    <<: *zk
    environment: {<<: *environment, ZOOKEEPER_SERVER_ID: 2, ZOOKEEPER_CLIENT_PORT: 22181}
  zk3:
    <<: *zk
    environment: {<<: *environment, ZOOKEEPER_SERVER_ID: 3, ZOOKEEPER_CLIENT_PORT: 32181}
