# An example for Prometheus. Name each monitor's metrics address: the monitors list themselves and the OSDs.
# Without "type", Prometheus 2.42 sends no valid token when it discovers targets.
# Where servers have no metrics_token_file, delete the lines with "authorization".
# Where they have no metrics_tls_dir, delete those with "tls_config", and write http for https.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - fastblock-alerts.yml

scrape_configs:
  - job_name: fastblock   # one job for each cluster, with a name that begins with "fastblock"
    scheme: https
    tls_config: { ca_file: /etc/prometheus/ca-cert.pem }
    authorization: { type: Bearer, credentials_file: /etc/prometheus/metrics.token }
    http_sd_configs:
      - url: https://10.0.0.1:9700/targets
        refresh_interval: 15s
        tls_config: { ca_file: /etc/prometheus/ca-cert.pem }
        authorization: { type: Bearer, credentials_file: /etc/prometheus/metrics.token }
      - url: https://10.0.0.2:9700/targets
        refresh_interval: 15s
        tls_config: { ca_file: /etc/prometheus/ca-cert.pem }
        authorization: { type: Bearer, credentials_file: /etc/prometheus/metrics.token }
      - url: https://10.0.0.3:9700/targets
        refresh_interval: 15s
        tls_config: { ca_file: /etc/prometheus/ca-cert.pem }
        authorization: { type: Bearer, credentials_file: /etc/prometheus/metrics.token }
