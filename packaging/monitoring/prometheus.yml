# The targets are the addresses at which each program answers on its own machine.  Keep those that run here, or list the machines of
# your network (docs/MAINNET_OPERATIONS.md, "Alerts").  A coordinator and a node cannot both have port 45831.
scrape_configs:
  - job_name: dsdn
    scrape_interval: 15s
    static_configs:
      - {targets: ["127.0.0.1:45831"], labels: {role: coordinator}}
      - {targets: ["127.0.0.1:45831"], labels: {role: node}} # 45841 if it has not joined a peer network
      - {targets: ["127.0.0.1:45850"], labels: {role: gateway}}
      # - {targets: ["127.0.0.1:45861"], labels: {role: validator}} # 45831 if it has joined a peer network
      # - {targets: ["127.0.0.1:45855"], labels: {role: mirror}}
      # - {targets: ["127.0.0.1:45875"], labels: {role: s3}}
  # - job_name: dsdn-auditor
  #   static_configs: [{targets: ["127.0.0.1:45833"]}]
rule_files: ["*.rules.yml"]
