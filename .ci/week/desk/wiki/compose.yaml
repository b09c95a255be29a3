services:
  web:
    image: 127.0.0.1:5000/wiki:latest
    command: files
    restart: unless-stopped
    ports: ["8090:8080"]
    volumes: [pages:/uploads]
volumes:
  pages:
