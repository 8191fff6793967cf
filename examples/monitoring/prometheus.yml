scrape_configs:
  - job_name: paddock
    basic_auth: &login {username: prometheus, password_file: /etc/prometheus/paddock-password}
    tls_config: &trust {ca_file: /etc/prometheus/paddock-ca.pem}
    http_sd_configs:
      - url: https://h1:9443/paddock/v1/targets
        basic_auth: *login
        tls_config: *trust
