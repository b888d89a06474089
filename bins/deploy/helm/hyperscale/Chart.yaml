apiVersion: v2
name: hyperscale
description: A cluster of Hyperscale, a distributed load tester
version: 0.1.0
kubeVersion: ">=1.25.0-0"
