#!/bin/bash
# A Dockerfile, a Go server and a Procfile deploy as they are, and no restart discards a database unasked.  The base image is made here.
#
#   test_deploy_projects.sh DIRECTORY
set -u
# shellcheck source=tests/e2e/deployed.sh
. "$(dirname "$0")/deployed.sh"
needs skopeo umoci python3
start_image_network "$1"

echo "== a database in the project's folder"
mkdir notes
cat >notes/main.py <<'END'
import http.server, os, sqlite3
is_new = not os.path.exists("notes.db")
notes = sqlite3.connect("notes.db", isolation_level=None)
notes.execute("PRAGMA journal_mode=WAL")
if is_new:
    notes.execute("CREATE TABLE notes(text)")

class Page(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        if self.path == "/add":
            notes.execute("INSERT INTO notes VALUES('a')")
        count, = notes.execute("SELECT count(*) FROM notes").fetchone()
        price, = sqlite3.connect("prices.db").execute("SELECT * FROM prices").fetchone()
        self.send_response(200)
        self.end_headers()
        self.wfile.write(f"{count} notes at {price}".encode())

http.server.HTTPServer(("", int(os.environ["PORT"])), Page).serve_forever()
END
make_database() { # FILE STATEMENT
    rm -f "$1"
    succeeds python3 -c 'import sqlite3, sys; sqlite3.connect(sys.argv[1]).execute(sys.argv[2])' "$@"
}
make_database notes/prices.db 'CREATE TABLE prices AS SELECT 5'
printf '%s\n' 'web: python3 main.py' 'release: echo released >>/data/steps' "worker: echo 'working' >>/data/steps; false" >notes/Procfile
deploy_public notes --name app
! file_has "these files are" err || fail "a warning about a database that is kept: $(<err)"
serves add "1 notes at 5"
await dsdn exec app -- grep -q working /data/steps || fail "the worker has not run"
ends 0 dsdn exec app -- grep -q released /data/steps
ends 0 dsdn secret set app A=1
serves add "2 notes at 5"

echo "== the project's copy replaces only a database that was never written"
make_database notes/prices.db 'CREATE TABLE prices AS SELECT 6'
make_database notes/notes.db 'CREATE TABLE notes(text)'
ends 6 dsdn deploy notes --name app --public
says "have changed /app/notes.db" err
echo notes.db >notes/.dsdnignore
echo 'keep: [notes.db]' >notes/dsdn.yaml
deploy_public notes --name app
serves "" "2 notes at 6"

echo "== a database that is not kept"
ends 0 dsdn exec app -- cp prices.db /app/stray
for command in "secret set app A=2" "service stop app" "deploy notes --name app --public" "deploy --rollback app"; do
    # shellcheck disable=SC2086
    ends 1 dsdn $command
    says "would discard /app/stray" err
done
ends 0 dsdn exec app -- test -s /app/stray

if can_run "the Dockerfile" buildah; then
    echo "== a Dockerfile"
    export CONTAINERS_STORAGE_CONF=$work/storage.conf BUILDAH_ISOLATION=chroot
    printf '[storage]\ndriver = "vfs"\ngraphroot = "%s"\nrunroot = "%s"\n' "$work/images" "$work/run" >"$CONTAINERS_STORAGE_CONF"
    mkdir container
    ends 0 dsdn image export python oci:container/base
    cat >container/Dockerfile <<'END'
FROM oci:base
COPY word /srv/
RUN tr a-z A-Z </srv/word >/srv/index.html
WORKDIR /srv
EXPOSE 80
CMD ["python3", "-m", "http.server", "80"]
END
    echo built >container/word
    echo 'keep: [/srv/none-yet]' >container/dsdn.yaml
    deploy_public container --name app --force
    rm container/dsdn.yaml
    says "are discarded: /app/stray" err
    serves "" BUILT

    echo "== the database of a Python project with a Dockerfile"
    cp notes/main.py notes/prices.db container
    printf '%s\n' 'FROM oci:base' 'COPY main.py prices.db /srv/' 'WORKDIR /srv' 'CMD ["python3", "main.py"]' >container/Dockerfile
    deploy_public container --name app
    serves add "1 notes at 6"
    ends 0 dsdn secret set app A=3
    serves add "2 notes at 6"

    echo "== private files stay out of its context"
    echo TOKEN=stays-at-home | tee container/{.env,.secret,customers.csv} >/dev/null
    echo customers.csv >container/.dsdnignore
    printf '%s\n' base >container/.dockerignore
    echo 'COPY . /srv/' >>container/Dockerfile
    deploy_public container --name app
    says "does not get .env, .secret, customers.csv" err
    ends 1 dsdn exec app -- grep -r stays-at-home /srv
    echo 'COPY customers.csv /srv/' >>container/Dockerfile
    ends 1 dsdn deploy container --name app --public
    says "needs customers.csv" err
    echo 'build_files: [customers.csv]' >container/dsdn.yaml
    deploy_public container --name app
    ends 0 dsdn exec app -- test -s /srv/customers.csv -a ! -e /srv/.env

    echo KEY=1 >container/prod.env
    refuses 1 "prod.env: it seems to hold keys" dsdn deploy container --name app --public

    echo 'RUN false' >>container/Dockerfile
    ends 1 dsdn deploy container --name app --public
    says "buildah cannot build Dockerfile" err
    serves "" "2 notes at 6"
fi

if can_run "the Go server" go; then
    echo "== Go"
    mkdir -p server/cmd/web
    printf 'module shop\ngo 1.19\n' >server/go.mod
    echo native >server/page.txt
    cat >server/cmd/web/main.go <<'END'
package main

import ("net/http"; "os")

func main() { http.ListenAndServe(":"+os.Getenv("PORT"), http.FileServer(http.Dir("."))) }
END
    deploy_public server --name app --force
    says "detected a server (Go)" err
    serves page.txt native
fi
exit "$failed"
