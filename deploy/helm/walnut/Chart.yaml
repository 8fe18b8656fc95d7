apiVersion: v2
name: walnut
description: A replicated, durable log for services.
type: application
version: 0.2.0
appVersion: 0.6.0
