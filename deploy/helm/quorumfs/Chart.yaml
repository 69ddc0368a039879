apiVersion: v2
name: quorumfs
description: A distributed file system and S3 store, in one pod or as a cluster.
type: application
version: 0.9.0
appVersion: 0.9.0
kubeVersion: ">=1.26.0-0"
keywords: [s3, storage, object-storage]
