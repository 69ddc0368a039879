apiVersion: 1
providers:
  - name: QuorumFS
    folder: QuorumFS
    type: file
    # `npm run docs` generates the dashboards; change them in deploy/src.
    allowUiUpdates: false
    options:
      path: /var/lib/grafana/dashboards
