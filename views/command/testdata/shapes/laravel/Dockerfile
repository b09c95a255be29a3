ARG VERSION
FROM maker/app:$VERSION AS code

FROM nginx:1 AS front
COPY nginx.conf /etc/nginx/
COPY edition /var/www/public/build/
