# A cluster of three nodes on one host. INSTALL.md says how to build the image and make the
# two secrets.
#
# The host reaches the gateways at ports 7001 to 7003, and the consoles at 7101 to 7103. Other
# services of this file reach the gateways at node1:6379, node2:6379 and node3:6379.

x-node: &node
  image: localhost/ashlar
  pull_policy: never
  # The nodes know each other by name, because a restart may change their addresses.
  command:
    - --cluster-init=node1:6481,node2:6481,node3:6481
    - --cluster-secret-file=/run/secrets/cluster-secret
    - --password-file=/run/secrets/password
    - --gateway-port=6379
    - --admin-bind=0.0.0.0
    - --cluster-shared-settings
    - --shards=1
    - --memory=1G
  secrets: [cluster-secret, password]
  restart: unless-stopped
  stop_grace_period: 5m
  read_only: true
  environment:
    TMPDIR: /var/lib/ashlar
  cap_drop: [ALL]

services:
  node1:
    <<: *node
    ports: ["127.0.0.1:7001:6379", "127.0.0.1:7101:6480"]
    volumes: ["node1:/var/lib/ashlar"]
  node2:
    <<: *node
    ports: ["127.0.0.1:7002:6379", "127.0.0.1:7102:6480"]
    volumes: ["node2:/var/lib/ashlar"]
  node3:
    <<: *node
    ports: ["127.0.0.1:7003:6379", "127.0.0.1:7103:6480"]
    volumes: ["node3:/var/lib/ashlar"]

volumes:
  node1:
  node2:
  node3:

secrets:
  cluster-secret:
    file: secrets/cluster-secret
  password:
    file: secrets/password
