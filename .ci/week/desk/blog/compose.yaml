services:
  db:
    image: postgres
    stop_signal: SIGINT
    pull_policy: never
    environment: {POSTGRES_USER: shop, POSTGRES_PASSWORD: lab-only}
    restart: unless-stopped
    volumes: [posts:/var/lib/postgresql/data]
  web:
    image: 127.0.0.1:5000/blog:1
    command: web
    restart: unless-stopped
    depends_on: [db]
    ports: ["8082:8080"]
    volumes: [./uploads:/uploads]
volumes:
  posts:
