# Three nodes on one machine: docker compose -f deploy/compose/compose.yaml up
# With Prometheus and Grafana: docker compose -f deploy/compose/compose.yaml --profile monitoring up
# The image is built by deploy/docker/build-image.sh, or named by WALNUT_IMAGE.
name: walnut

x-node: &node
  image: ${WALNUT_IMAGE:-walnut:local}
  command: [server]
  restart: unless-stopped
  stop_grace_period: 30s
  read_only: true
  # Netty and the compressors unpack their native libraries there, and Docker's default is noexec.
  tmpfs: ["/tmp:exec,size=64m"]
  # The heap is half of this.
  mem_limit: 1g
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
  # The ports are published on loopback only. docs/operate/install.md shows how to turn on TLS.
  WALNUT_TLS_ALLOW_PLAINTEXT: "true"
  WALNUT_HTTP_CONSOLE: all
  WALNUT_REST_PORT: "7425"
  # Kafka clients in other containers use n1:7423. Those on this machine use 127.0.0.1:7423, which leads to the external port.
  WALNUT_KAFKA_PORT: "7423"
  WALNUT_KAFKA_EXTERNAL_PORT: "7424"

services:
  n1:
    <<: *node
    environment: {<<: *environment, WALNUT_NODE_ID: n1, WALNUT_KAFKA_EXTERNAL_ADDRESS: "127.0.0.1:7423"}
    ports: ["127.0.0.1:7420:7420", "127.0.0.1:7422:7422", "127.0.0.1:7423:7424", "127.0.0.1:7425:7425"]
    volumes: ["n1:/var/lib/walnut"]
  n2:
    <<: *node
    environment: {<<: *environment, WALNUT_NODE_ID: n2, WALNUT_KAFKA_EXTERNAL_ADDRESS: "127.0.0.1:7433"}
    ports: ["127.0.0.1:7430:7420", "127.0.0.1:7432:7422", "127.0.0.1:7433:7424", "127.0.0.1:7435:7425"]
    volumes: ["n2:/var/lib/walnut"]
  n3:
    <<: *node
    environment: {<<: *environment, WALNUT_NODE_ID: n3, WALNUT_KAFKA_EXTERNAL_ADDRESS: "127.0.0.1:7443"}
    ports: ["127.0.0.1:7440:7420", "127.0.0.1:7442:7422", "127.0.0.1:7443:7424", "127.0.0.1:7445:7425"]
    volumes: ["n3:/var/lib/walnut"]

  prometheus:
    image: prom/prometheus:v3.5.1
    profiles: [monitoring]
    restart: unless-stopped
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    ports: ["127.0.0.1:9090:9090"]
    volumes:
      - ./prometheus.yaml:/etc/prometheus/prometheus.yml:ro
      - ../helm/walnut/files/alerts.yaml:/etc/prometheus/alerts.yaml:ro
      - prometheus:/prometheus
  grafana:
    image: grafana/grafana:12.4.3
    profiles: [monitoring]
    restart: unless-stopped
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    depends_on: [prometheus]
    environment:
      # Everyone may look, and there is no account with a known password.
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_AUTH_DISABLE_LOGIN_FORM: "true"
      GF_SECURITY_DISABLE_INITIAL_ADMIN_CREATION: "true"
      GF_ANALYTICS_REPORTING_ENABLED: "false"
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /etc/grafana/dashboards/walnut.json
    ports: ["127.0.0.1:3000:3000"]
    volumes:
      - ./grafana-datasource.yaml:/etc/grafana/provisioning/datasources/prometheus.yaml:ro
      - ./grafana-dashboards.yaml:/etc/grafana/provisioning/dashboards/walnut.yaml:ro
      - ../helm/walnut/files/dashboard.json:/etc/grafana/dashboards/walnut.json:ro

volumes:
  prometheus: {}
  n1: {}
  n2: {}
  n3: {}
