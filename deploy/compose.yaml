# Three members on one machine, which share a volume as their store. Their dashboards are on the ports 8080 to 8082.
# README.md says how to make the folder secrets.
name: sheaf-demo

x-member: &member
  image: sheaf-demo:1
  build: { context: .., dockerfile: deploy/Dockerfile }
  restart: unless-stopped
  stop_grace_period: 40s
  volumes: [state:/state, ./secrets:/run/sheaf:ro]

x-environment: &environment
  SHEAF_URL: file:///state
  SHEAF_SEEDS: n0:7946,n1:7946,n2:7946

services:
  n0:
    <<: *member
    ports: ["127.0.0.1:8080:8081"]
    environment:
      <<: *environment
      SHEAF_ID: n0
      SHEAF_ADVERTISE: n0:7070
      SHEAF_GOSSIP_ADVERTISE: n0:7946
      SHEAF_CERT: /run/sheaf/n0.pem
      SHEAF_KEY: /run/sheaf/n0-key.pem
  n1:
    <<: *member
    ports: ["127.0.0.1:8081:8081"]
    environment:
      <<: *environment
      SHEAF_ID: n1
      SHEAF_ADVERTISE: n1:7070
      SHEAF_GOSSIP_ADVERTISE: n1:7946
      SHEAF_CERT: /run/sheaf/n1.pem
      SHEAF_KEY: /run/sheaf/n1-key.pem
  n2:
    <<: *member
    ports: ["127.0.0.1:8082:8081"]
    environment:
      <<: *environment
      SHEAF_ID: n2
      SHEAF_ADVERTISE: n2:7070
      SHEAF_GOSSIP_ADVERTISE: n2:7946
      SHEAF_CERT: /run/sheaf/n2.pem
      SHEAF_KEY: /run/sheaf/n2-key.pem

volumes:
  state:
