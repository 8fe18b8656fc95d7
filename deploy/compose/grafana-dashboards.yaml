apiVersion: 1
providers:
  - name: walnut
    type: file
    options: {path: /etc/grafana/dashboards}
