apiVersion: v2
name: cobnut
description: An in-memory cache and data server that speaks the Redis protocol, as one server, a failover group or a cluster
type: application
version: 0.8.0
appVersion: "0.8.0"
