# Two built images: nginx with the assets, in front of the code. A job runs first.
services:
  web:
    build: {context: ., target: front, args: [VERSION]}
    restart: unless-stopped
    ports: ["80:80"]
    volumes: ["assets:/var/www/public/build"]
    depends_on: [app]
  app:
    build: {context: ., target: code, args: [VERSION]}
    restart: unless-stopped
    environment: {DATABASE_URL: "postgres://shop:hunter2@db/shop"}
    volumes: ["storage:/data"]
    depends_on: {prepare: {condition: service_completed_successfully}}
  prepare:
    image: busybox
    command: sh -c 'echo ran >>/data/jobs'
    volumes: ["storage:/data"]
    depends_on: {db: {condition: service_healthy}}
  db:
    image: postgres:15
    restart: always
    stop_signal: SIGINT
    environment: {POSTGRES_USER: shop, POSTGRES_PASSWORD: hunter2}
    healthcheck: {test: pg_isready, interval: 2s, retries: 90}
    volumes: ["db:/var/lib/postgresql/data"]
volumes: {assets: , db: , storage: }
