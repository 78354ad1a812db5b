#!/bin/bash
# A service and nodes of release 0.3.0 lose no files: not at a restart, and not when the owner adds `keep`.
# usage: test_service_kept_upgrade.sh DIRECTORY with the programs
set -u
# shellcheck source=tests/e2e/hosted.sh
. "$(dirname "$0")/hosted.sh"
export DSDN_FAIL_FAST=1
new=$(realpath "$1")
"$new/dsdn-node" --version || { fail "the new programs do not run"; exit 1; }
# shellcheck source=tests/e2e/previous_release.sh
. "$tests_folder/e2e/previous_release.sh"
use_release 0.3.0 dsdn dsdn-{coordinator,devnet,ingress,node,validator}
start_image_network "$old" DSDN_OPERATORS=4 DSDN_S3=0

mkdir notes
cat >notes/main.py <<'END'
import http.server, os, sqlite3
rows = sqlite3.connect("notes.db", isolation_level=None)
rows.execute("CREATE TABLE IF NOT EXISTS notes(text)")
open("unchanged.txt", "r+").close()
os.makedirs("uploads", exist_ok=True)

class Page(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        if self.path.startswith("/set/"):
            rows.execute("INSERT INTO notes VALUES('a')")
            for name in ("shipped.txt", f"uploads/{self.path[5:]} \n.jpg"):
                with open(name, "a") as file:
                    file.write("x")
            os.utime(name, (1e9, 1e9))
        count, = rows.execute("SELECT count(*) FROM notes").fetchone()
        self.send_response(200)
        self.end_headers()
        self.wfile.write(f"{count} {len(os.listdir('uploads'))} {open('shipped.txt').read()}".encode())

http.server.HTTPServer(("", int(os.environ["PORT"])), Page).serve_forever()
END
printf s | tee notes/unchanged.txt >notes/shipped.txt
deploy() { # PROGRAM OPTION...
    ends 0 "$1" deploy notes --public "${@:2}"
    url=$(<out)
    url=${url%/}
}
expect_only_the_check() {
    set_note one
    ends 1 dsdn secret set notes A=1
    says "would discard /app/shipped.txt, /app/uploads/one" err
    ends 1 dsdn deploy notes --public
    ends 0 dsdn service status notes --json
    holds '.details.written | .lost.files == 2 and .kept.files == 0'
}
PATH=$new:$PATH

echo "== a new service on old nodes"
deploy dsdn
says "keeps only /data" err
ends 0 dsdn exec notes -- test -s /data/databases/notes.db
ends 0 dsdn service delete notes --yes

echo "== an old service"
deploy "$old/dsdn"
settle
expect_only_the_check

echo "== no node can keep its files"
echo 'keep: auto' >notes/dsdn.yaml
ends 6 dsdn deploy notes --public
says "too old" err
set_note two
answers "2 2 sxx"

echo "== it moves to new nodes with its files"
for n in 1 2 3 4; do
    [ "$n" = "$active" ] || { end_node TERM "$n" && control again "$n"; }
done
deploy dsdn
answers "2 2 sxx"
set_note three
ends 0 dsdn secret set notes A=1
answers "3 3 sxxx"
ends 0 dsdn deploy --rollback notes
answers "3 3 sxxx"

echo "== an old service on new nodes"
ends 0 dsdn service delete notes --yes
end_node TERM "$active" && control again "$active"
rm notes/dsdn.yaml
deploy "$old/dsdn"
expect_only_the_check
echo 'keep: [uploads, shipped.txt]' >notes/dsdn.yaml
deploy dsdn
answers "1 1 sx"
exit "$failed"
