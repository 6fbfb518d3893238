# Three nodes over three servers of NATS JetStream, on one machine: docker compose up --build
# They have neither TLS nor keys, so only this machine reaches them, at the ports 4301 to 4303.
name: everview

x-nats: &nats
  image: docker.io/library/nats:2.12-alpine
  command: [--config, /etc/nats/everview.conf]
  configs:
    - { source: nats, target: /etc/nats/everview.conf }
  restart: unless-stopped

x-node: &node
  build: { context: .., dockerfile: deploy/Containerfile }
  network_mode: service:nodes
  depends_on: [nodes, nats-1, nats-2, nats-3]
  init: true
  restart: unless-stopped
  stop_grace_period: 1m
  healthcheck:
    # The image has no curl.
    test:
      - CMD
      - bash
      - -c
      - exec 3<>/dev/tcp/127.0.0.1/$${EVERVIEW_LISTEN##*:} && printf 'GET /readyz HTTP/1.0\r\nhost:localhost\r\n\r\n' >&3 && grep -q '^HTTP/1.. 200' <&3
    interval: 5s
    start_period: 30s

x-settings: &settings
  EVERVIEW_LOG: nats://nats-1:4222,nats-2:4222,nats-3:4222/everview
  EVERVIEW_UNGUARDED: "true"
  EVERVIEW_ALLOW_HOST: nodes
  EVERVIEW_LOG_FORMAT: json

services:
  nats-1:
    <<: *nats
    environment: { NAME: nats-1 }
    volumes: ["nats-1:/data"]
  nats-2:
    <<: *nats
    environment: { NAME: nats-2 }
    volumes: ["nats-2:/data"]
  nats-3:
    <<: *nats
    environment: { NAME: nats-3 }
    volumes: ["nats-3:/data"]

  # Browsers and the other nodes both reach a node at its advertised URL, so the nodes must share one `localhost`.
  # This container only holds their network, so that each of them can stop on its own.
  nodes:
    image: docker.io/library/debian:bookworm-slim
    command: [sleep, infinity]
    init: true
    ports: ["127.0.0.1:4301-4303:4301-4303"]
    restart: unless-stopped
  a:
    <<: *node
    environment:
      <<: *settings
      EVERVIEW_NAME: A
      EVERVIEW_LISTEN: 0.0.0.0:4301
      EVERVIEW_ADVERTISE: http://localhost:4301
    volumes: ["node-a:/data"]
  b:
    <<: *node
    environment:
      <<: *settings
      EVERVIEW_NAME: B
      EVERVIEW_LISTEN: 0.0.0.0:4302
      EVERVIEW_ADVERTISE: http://localhost:4302
    volumes: ["node-b:/data"]
  c:
    <<: *node
    environment:
      <<: *settings
      EVERVIEW_NAME: C
      EVERVIEW_LISTEN: 0.0.0.0:4303
      EVERVIEW_ADVERTISE: http://localhost:4303
    volumes: ["node-c:/data"]

  # With --profile monitoring
  prometheus:
    profiles: [monitoring]
    image: docker.io/prom/prometheus:v2.53.0
    configs:
      - { source: prometheus, target: /etc/prometheus/prometheus.yml }
      - { source: alerts, target: /etc/prometheus/alerts.yml }
    ports: ["127.0.0.1:9090:9090"]
    restart: unless-stopped

configs:
  nats: { file: nats.conf }
  prometheus: { file: prometheus.yml }
  alerts: { file: alerts.yml }

volumes: { nats-1: {}, nats-2: {}, nats-3: {}, node-a: {}, node-b: {}, node-c: {} }
