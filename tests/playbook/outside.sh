# shellcheck shell=bash disable=SC2154,SC2034
# outside.sh: what runs on the lab's router, and stands for the world outside the pilot: Celestia, and the receiver of alerts.

url=http://11.0.0.1:26658

start_endpoint() { # CHAIN PORT
    "$tests/playbook/celestia.py" consensus "$1" "11.0.0.1:$2" &
    pids[endpoint$2]=$!
}
start_celestia() { # CHAIN
    dsdn-devnet --chain-id "$1" --listen "${url#http://}" --blocks every=1000 --first-blocks 40 --token-file token >devnet.out 2>&1 &
    pids[devnet]=$!
    start_endpoint "$1" 9090
    start_endpoint "$1" 9091
    wait_line devnet.out
}
faucet() { # ADDRESS UTIA
    curl -sf -o /dev/null -d "{\"id\":1,\"method\":\"faucet\",\"params\":[\"$1\",$2]}" http://11.0.0.1:9091 || fail "the faucet does not answer"
}

# celestia.py stands in for celestia-node's program.
pack_celestia() { # RELEASE
    mkdir -p light
    sed "1a # Release $1
         s|^DEVNET = .*|DEVNET = '${url#http://}'|; s|^DEVNET_TOKEN = .*|DEVNET_TOKEN = '$(<token.write)'|" "$tests/playbook/celestia.py" >light/celestia
    tar -czf "shared/$1/celestia-node_Linux_x86_64.tar.gz" -C light celestia
}

# It writes the path, the credentials and the body of each request to the file `alerts`.
start_receiver() {
    python3 -u -c '
from http.server import *
class Receiver(BaseHTTPRequestHandler):
    def do_POST(self):
        print(self.path, self.headers["Authorization"], self.rfile.read(int(self.headers["Content-Length"])).decode())
        self.send_response(200)
        self.end_headers()
HTTPServer(("11.0.0.1", 8080), Receiver).serve_forever()' >alerts 2>/dev/null &
    pids[receiver]=$!
}
