apiVersion: v2
name: baton
description: A cluster of OpenFlow controllers that hands switches over while they carry traffic
type: application
version: 0.7.0
appVersion: 0.7.0
kubeVersion: ">=1.27.0-0"
