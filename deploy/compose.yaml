# Three nodes behind HAProxy, over three servers of NATS JetStream, on one machine: docker compose up --build
# They have neither TLS nor keys, so only this machine reaches them, at http://localhost:4300.
name: everview

x-nats: &nats
  image: docker.io/library/nats:2.12-alpine
  command: [--config, /etc/nats/everview.conf]
  configs:
    - { source: nats, target: /etc/nats/everview.conf }
  restart: unless-stopped

x-node: &node
  build: { context: .., dockerfile: deploy/Containerfile }
  depends_on: [nats-1, nats-2, nats-3]
  init: true
  restart: unless-stopped
  stop_grace_period: 1m
  healthcheck:
    # The image has no curl.
    test:
      - CMD
      - bash
      - -c
      - exec 3<>/dev/tcp/127.0.0.1/4300 && printf 'GET /trafficz HTTP/1.0\r\n\r\n' >&3 && grep -q '^HTTP/1.. 200' <&3
    interval: 5s
    start_period: 30s

x-settings: &settings
  EVERVIEW_LOG: nats://nats-1:4222,nats-2:4222,nats-3:4222/everview
  EVERVIEW_UNGUARDED: "true"
  EVERVIEW_ALLOW_HOST: a,b,c
  EVERVIEW_DRAIN: "6"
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

  balancer:
    image: docker.io/library/haproxy:2.6-alpine
    configs:
      - { source: haproxy, target: /usr/local/etc/haproxy/haproxy.cfg }
    depends_on: [a, b, c]
    ports: ["127.0.0.1:4300:4300"]
    restart: unless-stopped
  a:
    <<: *node
    environment:
      <<: *settings
      EVERVIEW_NAME: A
      EVERVIEW_ADVERTISE: http://a:4300
    volumes: ["node-a:/data"]
  b:
    <<: *node
    environment:
      <<: *settings
      EVERVIEW_NAME: B
      EVERVIEW_ADVERTISE: http://b:4300
    volumes: ["node-b:/data"]
  c:
    <<: *node
    environment:
      <<: *settings
      EVERVIEW_NAME: C
      EVERVIEW_ADVERTISE: http://c:4300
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
  haproxy: { file: haproxy.cfg }
  nats: { file: nats.conf }
  prometheus: { file: prometheus.yml }
  alerts: { file: alerts.yml }

volumes: { nats-1: {}, nats-2: {}, nats-3: {}, node-a: {}, node-b: {}, node-c: {} }
