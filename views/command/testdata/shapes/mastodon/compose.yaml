# A second image needs a route of its own, and all data is in relative directories.
services:
  app:
    image: maker/app:${VERSION}
    restart: always
    env_file: production.env
    networks: [outside, inside]
    ports: ["127.0.0.1:3000:3000"]
    volumes: ["./public/system:/data"]
    depends_on: {db: {condition: service_healthy}}
  streaming:
    image: maker/companion:${VERSION}
    restart: always
    networks: [outside, inside]
    ports: ["127.0.0.1:4000:4000"]
  sidekiq:
    image: maker/app:${VERSION}
    restart: always
    command: /app worker
    env_file: production.env
    networks: [inside]
    volumes: ["./public/system:/data"]
  db:
    image: postgres:15
    restart: always
    stop_signal: SIGINT
    environment: {POSTGRES_USER: shop, POSTGRES_PASSWORD: hunter2}
    healthcheck: {test: pg_isready, interval: 2s, retries: 90}
    networks: [inside]
    volumes: ["./postgres:/var/lib/postgresql/data"]
networks: {outside: , inside: {internal: true}}
