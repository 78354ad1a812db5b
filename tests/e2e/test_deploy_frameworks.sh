#!/bin/bash
# Projects in the usual layouts of Flask, FastAPI and Express deploy as they are, and so do a container image and a Python script.
# It installs their packages from PyPI and npm.
#
#   test_deploy_frameworks.sh DIRECTORY
set -u
# shellcheck source=tests/e2e/deployed.sh
. "$(dirname "$0")/deployed.sh"
needs npm skopeo umoci
start_image_network "$1"

write() { # FILE, from standard input
    mkdir -p "$(dirname "$1")" && cat >"$1"
}
deploy_over() { # FOLDER KIND: all take turns in the same slots
    echo "== $1"
    deploy_public "$1" --name app
    says "$2" err
}

write flask/hello.py <<'END'
from flask import Flask
app = Flask(__name__)
app.add_url_rule("/", view_func=lambda: "a single file")
END
python3 -m venv --without-pip flask/venv
echo TOKEN=1 >flask/.env
deploy_over flask "(Flask)"
says "dsdn secret set app --from .env" err
serves "" "a single file"
ends 0 dsdn exec app -- ls -A
[ "$(grep -v __pycache__ out)" = hello.py ] || fail "in the image: $(cat out)"

write factory/pyproject.toml <<'END'
[project]
name = "notes"
version = "1"
dependencies = ["flask"]
[build-system]
requires = ["flit_core<4"]
build-backend = "flit_core.buildapi"
END
write factory/notes/__init__.py <<'END'
import sqlite3
from flask import Flask, render_template

def create_app(settings=None):
    app = Flask(__name__, instance_relative_config=True)

    def query(sql):
        return sqlite3.connect(app.instance_path + "/notes.db").execute(sql).fetchone()

    app.cli.command("init-db")(lambda: query("CREATE TABLE notes AS SELECT 'remembered'"))
    app.add_url_rule("/", view_func=lambda: render_template("index.html", row=query("SELECT * FROM notes")))
    return app
END
write factory/notes/templates/index.html <<<'first {{ row[0] }}'
deploy_over factory "notes:create_app()"
says "status 500" err
ends 0 dsdn exec app -- flask init-db
serves "" "first remembered"
write factory/notes/templates/index.html <<<'second {{ row[0] }}'
write factory/instance/notes.db </dev/null
deploy_public factory --name app --force
says "is not used: /app/instance/notes.db" err
serves "" "second remembered"
echo 'import absent_module' >>factory/notes/__init__.py
ends 6 dsdn deploy factory --public --name app
says absent_module err
serves "" "second remembered"

write fastapi/requirements.txt <<<'fastapi[standard]'
write fastapi/app/__init__.py <<<'FACTOR = 3'
write fastapi/app/main.py <<'END'
from fastapi import FastAPI
from . import FACTOR
app = FastAPI()

@app.post("/times/{number}")
def times(number: int):
    return {"product": FACTOR * number}
END
deploy_over fastapi "(FastAPI)"
serves times/14 '{"product":42}' -X POST
serves docs swagger

write express/package.json <<'END'
{"name": "plain", "main": "index.js", "dependencies": {"express": "^5"},
 "scripts": {"premigrate": "echo before >/data/steps", "migrate": "echo >>/data/steps migrated", "broken": "exit 7"}}
END
write express/Procfile <<<'release: npm run --silent migrate -- twice && npx --yes node -v'
write express/app.js <<<"require('express')().get('/', (_, response) => response.send('a fixed port')).listen(3000)"
deploy_over express "(Express)"
serves "" "a fixed port"
ends 0 dsdn exec app -- cat /data/steps
[ "$(xargs <out)" = "before migrated twice" ] || fail "the release has done: $(<out)"
ends 7 dsdn exec app -- yarn broken

ends 0 npm exec --yes express-generator@4 -- views
deploy_over views "node ./bin/www"
serves "" "Welcome to Express"
ends 0 npm exec --yes express-generator@4 -- --no-view pages
deploy_over pages "node ./bin/www"
serves users "respond with a resource"

write container/dsdn.yaml <<'END'
image: oci:image:1
command: [python3, -m, http.server, "8000", --directory, /etc]
port: 8000
END
ends 0 dsdn image export python oci:container/image:1
deploy_over container "container image"
serves passwd root:

echo "== layers stay as long as their versions"
layer_cnt() {
    dsdn list | grep -c service:app:layer
}
[ "$(layer_cnt)" -ge 10 ] || fail "a rollback would lack layers: $(dsdn list)"
ends 0 dsdn bucket set app --keep 0 --force
ends 0 dsdn service renew
[ "$(layer_cnt)" -le 1 ] || fail "old layers stay: $(dsdn list)"
serves passwd root:

echo "== a script"
write script/main.py <<<'import sys; print(open("word.txt").read().strip(), input(), *sys.argv[1:])'
write script/word.txt <<<beside
write script/input <<<given
ends 0 dsdn deploy script
says "beside given"
says "ran on this machine" err
ends 0 dsdn exec script --on any --json -- again
holds '.details.output == "beside given again\n" and .details.ran == "nodes" and (.details.readers | length) == 4'
ends 0 dsdn deploy script --public --name public-script
says "beside given"
says "ran on a node" err
exit "$failed"
