# It upgrades its volume as it starts, and older images then refuse that. A timer shares the volume.
services:
  app:
    image: maker/app:${VERSION}
    restart: always
    ports: ["127.0.0.1:8080:3000"]
    environment: {UPGRADES: "yes", DATABASE_URL: "postgres://shop:hunter2@db/shop"}
    volumes: ["html:/data"]
    depends_on: [db]
  cron:
    image: maker/app:${VERSION}
    restart: always
    command: /app worker
    volumes: ["html:/data"]
  db:
    image: postgres:15
    restart: always
    stop_signal: SIGINT
    environment: {POSTGRES_USER: shop, POSTGRES_PASSWORD: hunter2}
    healthcheck: {test: pg_isready, interval: 2s, retries: 90}
    volumes: ["db:/var/lib/postgresql/data"]
volumes: {db: , html: }
