# Built from the Containerfile; none is published.
image: ""
imagePullSecrets: []

# A Secret with the files of `hyperscale authority DIR`.
secret: hyperscale

# Renders the first machine's volume and the Job that founds the cluster on it, and nothing else:
# so no cluster that runs can have it left on. For `helm template`, once.
found: false
# With `found`, after a majority is lost for good: the pod whose volume the new cluster goes on from.
recover: ""

# What plans call the place that the load comes from. It cannot be changed later.
datacenter: dc1
# `text` or `json`.
logFormat: text

# The three that carry gates and managers. They make load too, unless they are drained.
machines:
  # Cores that make load; as many are requested.
  cores: 1
  # Requested, and the limit.
  memory: 1Gi
  # A gate keeps up to 16 GiB of results and files.
  storage: 20Gi
  storageClass: ""
  # Each on a node of its own. Turn it off where there are fewer than three.
  spread: true
  nodeSelector: {}
  tolerations: []

# Those that only make load.
workers:
  replicas: 2
  cores: 2
  memory: 2Gi
  nodeSelector: {}
  tolerations: []
