# What reaches the image from version 13 of Bitnami's chart, with users and TLS: the variables, mounts and probe of its
# pods, and what its scripts do.
services:
  zk-0: &zk
    image: $IMAGE-bitnami
    hostname: zk-0
    user: "1001:1001"
    read_only: true
    cap_drop: [ALL]
    tmpfs: [/tmp, "/opt/bitnami/zookeeper/conf:uid=1001", "/opt/bitnami/zookeeper/logs:uid=1001"]
    volumes: ["zk-0:/bitnami/zookeeper", ".:/secrets:ro"]
    healthcheck: {test: ZOO_HC_TIMEOUT=3 /opt/bitnami/scripts/zookeeper/healthcheck.sh, interval: 1s, retries: 60}
    entrypoint:
      - /bin/bash
      - -ec
      - |
        openssl pkcs12 -export -in /secrets/tls.crt -passout pass:sesame -inkey /secrets/tls.key -out /tmp/key.p12
        keytool -importkeystore -srckeystore /tmp/key.p12 -srcstoretype PKCS12 -srcstorepass sesame -destkeystore /tmp/key.jks
        keytool -import -file /secrets/tls.crt -keystore /tmp/trust.jks -storepass sesame -noprompt
        name=$$(hostname -s)
        export ZOO_SERVER_ID=$$(($${name##*-} + 1))
        exec /entrypoint.sh /run.sh
    environment:
      ZOO_SERVERS: $SERVERS
      ZOO_PORT_NUMBER: 2181
      ZOO_DATA_LOG_DIR: ""
      ZOO_TICK_TIME: 2000
      ZOO_INIT_LIMIT: 10
      ZOO_AUTOPURGE_INTERVAL: 1
      ZOO_AUTOPURGE_RETAIN_COUNT: 10
      ZOO_4LW_COMMANDS_WHITELIST: srvr, mntr, ruok
      ZOO_LISTEN_ALLIPS_ENABLED: "no"
      ZOO_ADMIN_SERVER_PORT_NUMBER: 8080
      ZOO_ENABLE_PROMETHEUS_METRICS: "yes"
      ZOO_PROMETHEUS_METRICS_PORT_NUMBER: 9141
      ALLOW_ANONYMOUS_LOGIN: "no"
      ZOO_ENABLE_AUTH: "yes"
      ZOO_CLIENT_USER: app
      ZOO_CLIENT_PASSWORD_FILE: /secrets/password
      ZOO_SERVER_USERS: app
      ZOO_SERVER_PASSWORDS_FILE: /secrets/password
      ZOO_TLS_PORT_NUMBER: 3181
      ZOO_TLS_CLIENT_ENABLE: "true"
      ZOO_TLS_CLIENT_AUTH: none
      ZOO_TLS_CLIENT_KEYSTORE_FILE: /tmp/key.jks
      ZOO_TLS_CLIENT_KEYSTORE_PASSWORD_FILE: /secrets/password
      ZOO_TLS_CLIENT_TRUSTSTORE_FILE: /tmp/trust.jks
      ZOO_TLS_CLIENT_TRUSTSTORE_PASSWORD_FILE: /secrets/password
      ZOO_TLS_QUORUM_ENABLE: "true"
      ZOO_TLS_QUORUM_CLIENT_AUTH: need
      ZOO_TLS_QUORUM_KEYSTORE_FILE: /tmp/key.jks
      ZOO_TLS_QUORUM_KEYSTORE_PASSWORD_FILE: /secrets/password
      ZOO_TLS_QUORUM_TRUSTSTORE_FILE: /tmp/trust.jks
      ZOO_TLS_QUORUM_TRUSTSTORE_PASSWORD_FILE: /secrets/password
  zk-1:
    <<: *zk
    hostname: zk-1
    volumes: ["zk-1:/bitnami/zookeeper", ".:/secrets:ro"]
  zk-2:
    <<: *zk
    hostname: zk-2
    volumes: ["zk-2:/bitnami/zookeeper", ".:/secrets:ro"]
volumes: {zk-0: {}, zk-1: {}, zk-2: {}}
