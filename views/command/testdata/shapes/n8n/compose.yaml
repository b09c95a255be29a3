# A companion has the same version, and calls the web part by name.
services:
  app:
    image: maker/app:${VERSION}
    restart: always
    ports: ["5678:3000"]
    environment: {DATABASE_URL: "postgres://shop:hunter2@db/shop"}
    volumes: ["storage:/data"]
    depends_on: {db: {condition: service_healthy}}
  runner:
    image: maker/companion:${VERSION}
    restart: always
    environment: {BROKER: "http://app:3000"}
    secrets: [token]
    depends_on: [app]
  db:
    image: postgres:15
    restart: always
    stop_signal: SIGINT
    environment: {POSTGRES_USER: shop, POSTGRES_PASSWORD: hunter2}
    healthcheck: {test: pg_isready, interval: 2s, retries: 90}
    volumes: ["db:/var/lib/postgresql/data"]
volumes: {db: , storage: }
secrets: {token: {environment: TOKEN}}
