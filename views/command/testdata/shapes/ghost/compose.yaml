# Its own Caddy takes the users, with a configuration that is mounted for writing.
services:
  caddy:
    image: caddy:2
    restart: always
    ports: ["80:80", "443:443"]
    environment: {XDG_DATA_HOME: /data}
    volumes: ["./caddy:/etc/caddy", "caddy_data:/data"]
    depends_on: [app]
  app:
    image: maker/app:${VERSION}
    restart: always
    expose: ["3000"]
    volumes: ["${UPLOAD_LOCATION:-./data/ghost}:/data"]
  analytics:
    image: maker/companion:1
    profiles: [analytics]
    environment: {KEY: "${ANALYTICS_KEY}"}
volumes: {caddy_data: }
