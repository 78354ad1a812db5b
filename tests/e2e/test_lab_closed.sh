#!/bin/bash
# dsdn-s3 runs with the command and the firewall of packaging/closed-network.  An object and an image that a client inside has stored
# come back from the node after the gateway's disk is erased.
# usage: test_lab_closed.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/lab.sh
. "$(dirname "$0")/lab.sh"
needs skopeo
hosts node
"$lab" host s3=10.0.0.2 office=10.0.0.3 && "$lab" cut office co,node && "$lab" cut da s3,office || fail "cannot add the hosts"
PATH=$PATH:/usr/sbin:/sbin
files=$tests/../packaging/closed-network
read -ra command < <(sed -n 's/^ *command: //p' "$files/compose.yaml")
says "${command[*]}" "$tests/../docs/reference/s3-gateway.md"
export DSDN_S3_COPIES=1

start_gateway() { # with a new data directory and access key
    ends 0 on s3 dsdn s3 key add office --data data --endpoint https://s3.lab:45875 --json
    credentials=$(text access_key_id out):$(text secret_access_key out)
    start s3 "${command[@]}"
    wait_line s3.out
    says '"registry":"https://0.0.0.0:45876"' s3.out
}
s3() { # PATH CURL-OPTION...
    ends 0 on office curl -sS --fail-with-body -m "$patience" --cacert tls/cert.pem --aws-sigv4 aws:amz:us-east-1:s3 -u "$credentials" \
        -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' "${@:2}" "https://s3.lab:45875/$1"
}
copy() { # STATUS FROM TO
    ends "$1" on office skopeo --insecure-policy --tmpdir . copy --src-cert-dir ca --dest-cert-dir ca --src-creds "$credentials" \
        --dest-creds "$credentials" "$2" "$3"
}
blob() { # TYPE: moves the file `blob` into the image, and prints its descriptor
    local digest
    read -r digest _ < <(sha256sum blob)
    printf '{"mediaType":"application/vnd.oci.image.%s","digest":"sha256:%s","size":%s}' "$1" "$digest" "$(stat -c %s blob)"
    mv blob "image/blobs/sha256/$digest"
}

start_devnet --blocks every=200
make_genesis --parameter "$no_missed_challenges"
start_coordinator
start node dsdn-node --data node --join "${ip[co]}"

mkdir -p tls ca image/blobs/sha256
succeeds openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=s3.lab -addext subjectAltName=DNS:s3.lab \
    -keyout tls/key.pem -out tls/cert.pem
cp tls/cert.pem ca/ca.crt
head -c 1500000 /dev/urandom >file
tar cf layer file && gzip -1 <layer >blob && layer=$(blob layer.v1.tar+gzip)
printf '{"architecture":"amd64","os":"linux","rootfs":{"type":"layers","diff_ids":["sha256:%.64s"]}}' "$(sha256sum layer)" >blob
config=$(blob config.v1+json)
printf '{ "schemaVersion": 2, "config": %s, "layers": [%s] }\n' "$config" "$layer" >blob
manifest=$(blob manifest.v1+json)
printf '{"schemaVersion":2,"manifests":[%s]}' "$manifest" >image/index.json
echo '{"imageLayoutVersion":"1.0.0"}' >image/oci-layout

succeeds on s3 nft -f "$files/firewall.nft"
until_says "registered at" node.log
ends 0 dsdn peers invite --data node
ends 0 on s3 dsdn init --join "$(<out)"
refuses 1 "--registry 0.0.0.0:45876 is not a loopback address" dsdn-s3 --data none --registry 0.0.0.0:45876
refuses 1 "--registry-bucket needs --registry" dsdn-s3 --data none --registry-bucket images
export DSDN_S3_REGISTRY_BUCKET=images
start_gateway
passed "the gateway runs"

s3 files -X PUT
s3 files/file -T file
copy 0 oci:image docker://s3.lab:45876/team/app:v1
await on office curl -sf -o ready -m "$patience" --cacert tls/cert.pem https://s3.lab:45875/ready || fail "not ready: $(tail -3 s3.log)"
[ "$(on s3 ss -Hltn | awk '{ print $4 }' | sort | xargs)" = "0.0.0.0:45875 0.0.0.0:45876" ] || fail "it listens on: $(on s3 ss -Hltn)"
# Outgoing QUIC connections share one UDP socket, on a port that the kernel chooses.
read -r lowest _ < <(on s3 cat /proc/sys/net/ipv4/ip_local_port_range)
on s3 ss -Hlun | awk -v lowest="$lowest" '{ sub(/.*:/, "", $4) } NR > 1 || $4 + 0 < lowest { exit 1 }' || fail "it has bound: $(on s3 ss -Hlun)"
ends 28 on node curl -s --connect-timeout 0.3 --cacert tls/cert.pem https://10.0.0.2:45876/v2/
ends 0 on s3 nft list table inet dsdn_closed
! file_has "counter packets 0 " out || fail "the firewall has dropped nothing"
passed "clients inside write, and the outside cannot connect"

kill -TERM "${pids[s3]}"
wait "${pids[s3]}" || fail "the gateway has not committed its spool: $(tail -3 s3.log)"
rm -r data
old=$credentials
start_gateway
s3 files/file -o copy
cmp file copy || fail "the object comes back changed"
s3 images/team/app/_tags/v1
copy 0 docker://s3.lab:45876/team/app:v1 oci:back
diff -r image/blobs back/blobs || fail "the image comes back changed"
[ "$(text digest back/index.json)" = "$(text digest image/index.json)" ] || fail "the image has another digest: $(cat back/index.json)"
credentials=$old copy 1 docker://s3.lab:45876/team/app:v1 oci:stolen
says unauthorized err
passed "everything comes back from the node"
