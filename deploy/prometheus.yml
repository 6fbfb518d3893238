global:
  scrape_interval: 2s
  evaluation_interval: 2s

rule_files: [alerts.yml]

scrape_configs:
  # The rules take each job whose name begins with `everview` for one cluster.
  - job_name: everview
    static_configs:
      - targets: ["a:4300", "b:4300", "c:4300"]
    # For nodes with --tls and --access, with a key of `everview key prometheus --role operator`:
    # scheme: https
    # tls_config: { ca_file: everview.crt }
    # authorization: { credentials_file: everview.token }
