services:
  db:
    image: postgres
    stop_signal: SIGINT
    environment: {POSTGRES_USER: shop, POSTGRES_PASSWORD: lab-only}
    restart: unless-stopped
    ports: ["127.0.0.1:5432:5432"]
    volumes: [orders:/var/lib/postgresql/data]
  web:
    image: shop:1
    command: web
    restart: unless-stopped
    depends_on: [db]
    ports: ["8080:8080"]
    volumes: [/uploads]
  worker:
    image: shop:1
    command: worker
    restart: unless-stopped
    depends_on: [db]
  scheduler:
    image: shop:1
    command: scheduler
    restart: unless-stopped
    depends_on: [db]
volumes:
  orders: {external: true}
