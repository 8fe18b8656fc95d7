#!/usr/bin/env bash
# The control plane, the bridge and the DNS of services. No link leaves this network namespace, except to the nodes.
# shellcheck source=/dev/null
. "$KIT/machine.sh" control
cd "$STATE" || exit
echo 'nameserver 10.200.0.1' >resolv.conf
isolate
ip link add lan address 02:00:00:00:01:00 type bridge
connect lan 10.200.0.1
echo 0 >/proc/sys/net/bridge/bridge-nf-call-iptables

# The CA, the servers and the admin share one certificate.
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 30 -keyout key.pem -out cert.pem \
  -subj /O=system:masters/CN=admin -addext subjectAltName=IP:10.200.0.1,IP:10.96.0.1,DNS:kubernetes.default.svc
install -m 600 /dev/stdin kubeconfig <<END
---
{apiVersion: v1, kind: Config, current-context: kit, contexts: [{name: kit, context: {cluster: kit, user: admin}}],
 clusters: [{name: kit, cluster: {server: "https://10.200.0.1:6443", certificate-authority: cert.pem}}],
 users: [{name: admin, user: {client-certificate: cert.pem, client-key: key.pem}}]}
END
daemon etcd --data-dir=etcd --unsafe-no-fsync --log-level=warn
daemon kube-apiserver --etcd-servers=http://127.0.0.1:2379 --bind-address=10.200.0.1 --advertise-address=10.200.0.1 \
  --tls-cert-file=cert.pem --tls-private-key-file=key.pem --client-ca-file=cert.pem --authorization-mode=RBAC \
  --kubelet-client-certificate=cert.pem --kubelet-client-key=key.pem --kubelet-preferred-address-types=InternalIP \
  --service-account-issuer=https://kubernetes.default.svc --service-account-signing-key-file=key.pem --service-account-key-file=cert.pem \
  --service-cluster-ip-range=10.96.0.0/16
until kubectl get --raw /readyz; do sleep 2; done
daemon kube-controller-manager --kubeconfig=kubeconfig --leader-elect=false --secure-port=0 --root-ca-file=cert.pem \
  --service-account-private-key-file=key.pem --flex-volume-plugin-dir=/run/flex
daemon kube-scheduler --kubeconfig=kubeconfig --leader-elect=false --secure-port=0
proxy --bind-address=10.200.0.1
kubectl create -f - <<END
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: local, annotations: {storageclass.kubernetes.io/is-default-class: "true"}}
provisioner: kubernetes.io/no-provisioner
volumeBindingMode: WaitForFirstConsumer
END

# Keeps a hosts file with the names of services and their pods.
names() {
  kubectl get endpointslices -A --watch -o name | while read -r; do
    while read -rt 0.1; do :; done
    kubectl get services,endpointslices -A -o json | jq -r '.items[] | .metadata as $m
      | "\($m.labels["kubernetes.io/service-name"] // $m.name).\($m.namespace).svc.cluster.local" as $name
      | (.spec.clusterIP | select(. and . != "None") | "\(.) \($name)"),
        (select($m.labels["service.kubernetes.io/headless"]) | .endpoints[]? | select(.conditions.ready)
          | "\(.addresses[0]) \(select(.hostname).hostname + ".", "")\($name)")' >hosts.new &&
      mv hosts.new hosts && kill -HUP "$(</run/dnsmasq.pid)"
  done
}
daemon dnsmasq -k --conf-file=/dev/null --user=root --no-resolv --no-hosts --local=/#/ --addn-hosts="$STATE/hosts" \
  --pid-file=/run/dnsmasq.pid --log-facility=-
daemon names
touch control.booted
wait
