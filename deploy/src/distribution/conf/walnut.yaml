# Configuration of one node: bin/walnut server --config conf/walnut.yaml
# docs/reference/configuration.md describes every key. --print-config shows the values in effect.
config:
  version: 2
node:
  id: n1                      # different on each node
  data-dir: /var/lib/walnut
cluster:
  id: my-cluster
  peers:                      # the same on all nodes
    - {id: n1, peer-address: "host1:7421", client-address: "host1:7420"}
    - {id: n2, peer-address: "host2:7421", client-address: "host2:7420"}
    - {id: n3, peer-address: "host3:7421", client-address: "host3:7420"}
  # join: always              # set this once the cluster runs, so that empty disks never found a second one
tls:
  dir: /etc/walnut/tls        # ca.crt, tls.crt and tls.key of this node: see docs/operate/security.md
  # allow-plaintext: true     # instead of dir, if everyone who reaches the ports may do everything
# rest:
#   port: 7425                # for records over HTTP
# kafka:
#   port: 7423                # for Kafka clients; set it on all nodes
# access:
#   file: /etc/walnut/access.yaml
