# Three nodes on one machine: docker compose -f deploy/compose/compose.yaml up
# The image is built by deploy/docker/build-image.sh, or named by WALNUT_IMAGE.
name: walnut

x-node: &node
  image: ${WALNUT_IMAGE:-walnut:local}
  command: [server]
  restart: unless-stopped
  stop_grace_period: 30s
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  healthcheck:
    test: [CMD, walnut-ready]
    interval: 5s
    timeout: 3s
    retries: 3
    start_period: 30s

x-environment: &environment
  WALNUT_CLUSTER_ID: walnut-compose
  WALNUT_PEERS: n1=n1:7421:7420,n2=n2:7421:7420,n3=n3:7421:7420
  WALNUT_DATA_DIR: /var/lib/walnut/data
  # The ports are published on loopback only. docs/INSTALL.md shows how to turn on TLS.
  WALNUT_TLS_ALLOW_PLAINTEXT: "true"
  WALNUT_HEAP: 512m

services:
  n1:
    <<: *node
    environment: {<<: *environment, WALNUT_NODE_ID: n1}
    ports: ["127.0.0.1:7420:7420", "127.0.0.1:7422:7422"]
    volumes: ["n1:/var/lib/walnut"]
  n2:
    <<: *node
    environment: {<<: *environment, WALNUT_NODE_ID: n2}
    ports: ["127.0.0.1:7430:7420", "127.0.0.1:7432:7422"]
    volumes: ["n2:/var/lib/walnut"]
  n3:
    <<: *node
    environment: {<<: *environment, WALNUT_NODE_ID: n3}
    ports: ["127.0.0.1:7440:7420", "127.0.0.1:7442:7422"]
    volumes: ["n3:/var/lib/walnut"]

volumes:
  n1: {}
  n2: {}
  n3: {}
