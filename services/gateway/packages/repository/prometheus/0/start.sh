#!/bin/sh
# Starts Prometheus on the volume "data". It always scrapes itself.
set -eu
cd "$MESOS_SANDBOX"
if ! command -v prometheus >/dev/null; then
	echo "Prometheus is not installed on $HOST: run 'apt install prometheus' there, or set the option service.image." >&2
	exit 1
fi
cat >prometheus.yml <<END
global: {scrape_interval: $SCRAPE_INTERVAL}
scrape_configs:
- {job_name: prometheus, static_configs: [{targets: ["$LIBPROCESS_IP:$PORT0"]}]}
${DISCOVERY_URL:+- job_name: paddock
  http_sd_configs:
  - url: $DISCOVERY_URL}
$JOBS
END
exec prometheus --config.file=prometheus.yml --storage.tsdb.path=data --storage.tsdb.retention.time="$RETENTION" \
	--web.listen-address="$LIBPROCESS_IP:$PORT0"
