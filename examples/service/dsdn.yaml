type: service
memory: 128M
health: /health
env:
  DATABASE: /data/visits.db
