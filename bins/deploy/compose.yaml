# Three machines on one host.
#
#   docker compose build
#   docker compose run --rm found                      # once; prints a token
#   HYPERSCALE_JOIN_TOKEN=hys_.. docker compose up -d  # later it needs none
#   docker compose exec one hyperscale machines
name: hyperscale

x-machine: &machine
  image: hyperscale
  pull_policy: never
  environment:
    HYPERSCALE_JOIN: one,two,three
    HYPERSCALE_JOIN_TOKEN:
  restart: unless-stopped
  # Handing over takes up to 35 s.
  stop_grace_period: 45s
  healthcheck:
    test: [CMD, hyperscale, ping, "http://127.0.0.1:7403/readyz"]
    interval: 10s
  read_only: true
  # `ping` needs it.
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  ulimits:
    nofile: 524288

services:
  one:
    <<: *machine
    build: {context: ../.., dockerfile: Containerfile}
    command: [serve, --name, one, --advertise, one]
    volumes: ["one:/var/lib/hyperscale"]
  two:
    <<: *machine
    command: [serve, --name, two, --advertise, two]
    volumes: ["two:/var/lib/hyperscale"]
  three:
    <<: *machine
    command: [serve, --name, three, --advertise, three]
    volumes: ["three:/var/lib/hyperscale"]

  # `up` never runs it, so a volume that is lost founds no second cluster.
  found:
    profiles: [found]
    image: hyperscale
    pull_policy: never
    command: [serve, --new, --no-start, --name, one, --advertise, one]
    volumes: ["one:/var/lib/hyperscale"]
    network_mode: none

volumes:
  one:
  two:
  three:
