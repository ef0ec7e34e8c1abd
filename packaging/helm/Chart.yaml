apiVersion: v2
name: millrace
description: A log broker that speaks Kafka's protocol, with schema registry, REST proxy, connectors, streaming SQL and a console
type: application
version: 0.1.0
appVersion: 0.1.0
# A broker reads its id from the label apps.kubernetes.io/pod-index.
kubeVersion: ">=1.28.0-0"
keywords: [kafka, streaming]
