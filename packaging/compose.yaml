# djdns on a Linux server: the node, its notices, and optionally Caddy for the public gateway. Needs Docker Compose 2.23.1.
#
#   docker compose up -d
#   docker compose exec djdns djdns join INVITATION --only-follow
#   docker compose --profile gateway up -d      # with DJDNS_GATEWAY_DOMAIN and DJDNS_GATEWAY_PAGES
#
# Edit the values here, or set the variables in a file .env beside this file.

name: djdns

x-djdns: &djdns
  # Load the image of a release first. In a clone of the project, a missing image is built.
  image: ${DJDNS_IMAGE:-djdns:0.11.0}
  pull_policy: never
  restart: unless-stopped
  # Local discovery, port mapping and the clients' real addresses need the host's network.
  network_mode: host
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  volumes: ["data:/data"]
  # Every setting has a variable. `docker compose exec djdns djdns config show` lists the settings.
  environment:
    # To serve a home network: DJDNS_DNS=0.0.0.0:5300, DJDNS_WEB=0.0.0.0:8055 and DJDNS_ALLOW=192.168.1.0/24
    DJDNS_DNS: ${DJDNS_DNS:-127.0.0.1:5300}
    DJDNS_WEB: ${DJDNS_WEB:-127.0.0.1:8055}
    DJDNS_ALLOW: ${DJDNS_ALLOW:-[]}
    DJDNS_UPSTREAMS: ${DJDNS_UPSTREAMS:-}
    # The public gateway, such as club.example and ourclub.
    DJDNS_GATEWAY_DOMAIN: ${DJDNS_GATEWAY_DOMAIN:-}
    DJDNS_GATEWAY_PAGES: ${DJDNS_GATEWAY_PAGES:-}

services:
  djdns:
    <<: *djdns
    build:
      context: ..
      dockerfile: packaging/Dockerfile
    stop_grace_period: 30s
    # The image has the same check, but Podman ignores it there.
    healthcheck:
      test: [CMD, /usr/bin/djdns, status, --check]
      interval: 30s
      timeout: 20s
      start_period: 300s
      retries: 3

  # Logs each notice, and posts it to NOTICES_URL, such as https://ntfy.sh/ourclub-k3v9q2x7m4.
  notices:
    <<: *djdns
    command: [watch, --no-desktop, --url, "${NOTICES_URL:-off}"]
    depends_on: [djdns]
    # As process 1, `watch` would ignore the signal to stop.
    init: true
    healthcheck:
      disable: true

  caddy:
    profiles: [gateway]
    image: docker.io/library/caddy:2
    restart: unless-stopped
    network_mode: host
    cap_drop: [ALL]
    cap_add: [NET_BIND_SERVICE]
    volumes: ["caddy:/data"]
    configs:
      - source: caddyfile
        target: /etc/caddy/Caddyfile
    depends_on: [djdns]

configs:
  # The output of `djdns gateway --caddyfile`, without the admin port, which every user of the host could reach.
  caddyfile:
    content: |
      {
        admin off
        on_demand_tls {
          ask http://127.0.0.1:8056/certificate
        }
      }

      https:// {
        tls {
          on_demand
        }
        reverse_proxy 127.0.0.1:8056 {
          transport http {
            dial_timeout 30s
          }
          @compress header djdns-compress *
          handle_response @compress {
            encode zstd gzip {
              match header Content-Type *
            }
            copy_response
          }
        }
      }

volumes:
  # The pages and the identity keys.
  data:
  # The certificates.
  caddy:
