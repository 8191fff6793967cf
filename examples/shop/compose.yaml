# Ship it with: DB_PASSWORD=... paddock apply examples/shop
x-psql: &psql
  image: ${REGISTRY:-docker.io/library}/postgres:17
  entrypoint: [sh, -c, 'PGPASSWORD=$$(cat /run/secrets/db-password) psql -h db -U postgres -c "$$0"']
  secrets: [db-password]
  depends_on: {db: {condition: service_healthy}}

services:
  web:
    image: ${REGISTRY:-docker.io/library}/nginx:1
    volumes: ["./nginx.conf:/etc/nginx/conf.d/default.conf:ro"]
    ports: ["3000:80"]
    depends_on: [api]
    x-paddock: {host: "${SHOP_HOST:-shop.example.com}", https: true}
  api:
    image: ${REGISTRY:-docker.io/library}/python:3
    command: python3 /app.py
    volumes: ["./app.py:/app.py:ro"]
    expose: [8000]
    deploy: {replicas: 2}
    depends_on:
      cache: {condition: service_started}
      migrate: {condition: service_completed_successfully}
  cache:
    image: ${REGISTRY:-docker.io/library}/redis:7
    expose: [6379]
  db:
    image: ${REGISTRY:-docker.io/library}/postgres:17
    environment: {POSTGRES_PASSWORD_FILE: /run/secrets/db-password}
    secrets: [db-password]
    volumes: ["data:/var/lib/postgresql/data"]
    healthcheck: {test: pg_isready -h 127.0.0.1 -U postgres, start_period: 2m}
  migrate:
    <<: *psql
    command: ["CREATE TABLE IF NOT EXISTS carts (id serial, changed date DEFAULT now())"]
  cleanup:
    <<: *psql
    command: ["DELETE FROM carts WHERE changed < current_date - 30"]
    x-paddock: {schedule: "30 2 * * *"}

volumes:
  data: {x-paddock: {size: 500m}}
secrets:
  db-password: {environment: DB_PASSWORD}
