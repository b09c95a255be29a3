# One pulled image that locks ./gitea, with a second port that no proxy can close.
services:
  app:
    image: maker/app:${VERSION}
    container_name: gitea
    restart: always
    volumes: ["./gitea:/data"]
    ports: ["3000:3000", "222:22"]
