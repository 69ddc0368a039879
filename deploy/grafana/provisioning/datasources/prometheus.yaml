apiVersion: 1
datasources:
  - name: Prometheus
    # The dashboards refer to the data source by this id.
    uid: prometheus
    type: prometheus
    access: proxy
    url: http://prometheus:9090
    isDefault: true
    jsonData:
      # Must match the scrape interval in prometheus.yml, which limits how short a rate's interval can be.
      timeInterval: 5s
