# What Prometheus asks, and the alarms.  The targets are where the programs of one machine listen by themselves.
scrape_configs:
  - job_name: dsdn
    scrape_interval: 15s
    static_configs:
      - {targets: ["127.0.0.1:45831"], labels: {role: coordinator}}
      - {targets: ["127.0.0.1:45841"], labels: {role: node}}
      - {targets: ["127.0.0.1:45850"], labels: {role: gateway}}
      # - {targets: ["127.0.0.1:45861"], labels: {role: validator}}
      # - {targets: ["127.0.0.1:45875"], labels: {role: s3}}
rule_files: [dsdn.rules.yml, chain.rules.yml, slo.rules.yml]
