#!/bin/bash
# The openssl program as a client of a peer port, whose process has a system configuration that forbids everything that links use.
# usage: test_tls.sh DIRECTORY with dsdn-coordinator
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
bin=$(realpath "$1")
work=$(in_memory)
pid=''
trap 'clean_up $pid' EXIT
cd "$work" || exit 1

cat >openssl.cnf <<'END'
openssl_conf = init
[init]
ssl_conf = ssl
[ssl]
system_default = defaults
[defaults]
MaxProtocol = TLSv1.2
Groups = P-384
Ciphersuites = TLS_AES_256_GCM_SHA384
CipherString = DEFAULT@SECLEVEL=5
SignatureAlgorithms = ECDSA+SHA384
ClientSignatureAlgorithms = ECDSA+SHA384
NumTickets = 4
END
address=127.0.0.1:$(free_port)
OPENSSL_CONF=$work/openssl.cnf "$bin/dsdn-coordinator" serve --mock-da --data data --port 0 --peers "$address" >line 2>log </dev/null &
pid=$!
wait_line line

certify() { # NAME OPTION...
    openssl req -x509 -nodes -subj "/CN=$1" -keyout "$1.key" -out "$1.crt" "${@:2}" 2>err || fail "openssl req: $(cat err)"
}
connect() { # OPTION...: sends a frame that is too long, so the listener ends the link
    printf '\377\377\0\0\0\0\0\0' | timeout "$patience" openssl s_client -connect "$address" -ign_eof "$@" 2>&1 | tr -cd '[:print:]\n' >out
}
certify own -newkey ed25519
certify issued -newkey ed25519 -CA own.crt -CAkey own.key
certify other -newkey ec -pkeyopt ec_paramgen_curve:P-256

connect -alpn dsdn/1 -cert own.crt -key own.key
for words in TLSv1.3 TLS_AES_128_GCM_SHA256 X25519 'ALPN protocol: dsdn/1' 'NotAfter: Dec 31 23:59:59 9999'; do says "$words" out; done
! grep -q 'SSL alert\|Session Ticket' out || fail "an alert or a ticket: $(grep 'SSL alert\|Session Ticket' out)"
openssl x509 -in out -out listener.crt && openssl verify -check_ss_sig -CAfile listener.crt listener.crt >out 2>&1 || fail "its certificate: $(cat out)"

refused() { # ALERT OPTION...
    connect "${@:2}"
    says "$1" out
}
refused 'bad certificate' -alpn dsdn/1 -cert issued.crt -key issued.key
refused 'certificate required' -alpn dsdn/1 -cert other.crt -key other.key
refused 'no application protocol' -cert own.crt -key own.key
refused 'protocol version' -alpn dsdn/1 -cert own.crt -key own.key -tls1_2
refused 'handshake failure' -alpn dsdn/1 -cert own.crt -key own.key -groups P-384
exit $failed
