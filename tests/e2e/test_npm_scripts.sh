#!/bin/bash
# The stand-in for npm in a service runs the scripts of package.json as the real npm does.
# usage: test_npm_scripts.sh
set -u
# shellcheck source=tests/e2e/cli.sh
. "$(dirname "$0")/cli.sh"
needs node npm
runner=$(realpath "$(dirname "$0")/../../products/compute/client/images/npm.sh")
work=$(in_memory)
trap 'rm -rf "$work"' EXIT
export npm_config_loglevel=silent npm_config_offline=true npm_config_update_notifier=false npm_config_cache=$work/cache
cd "$work" || exit 1
mkdir -p tools app/{src,plain,parts/{a,b},node_modules/.bin}
for tool in npm npx pnpm yarn; do install "$runner" "tools/$tool"; done
cd app || exit 1
install /dev/stdin node_modules/.bin/show <<'END'
#!/bin/sh
echo "${PWD##*/} $npm_lifecycle_event $npm_package_name $npm_package_version $npm_package_config_port $npm_config_colour $A $# $*"
END
printf '#!/bin/sh\necho "$@"\n' | install /dev/stdin node_modules/.bin/say
jq -n '{name: "top", version: "1.2.3", config: {port: "8\u00270"}, workspaces: ["parts/*"],
    scripts: {prestart: "show", start: "A=1 show", poststart: "show", bad: "exit 3", postbad: "show"}}' >package.json
for part in a b; do jq -n --arg name "@our/$part" '{$name, scripts: {start: "show"}}' >"parts/$part/package.json"; done
echo {} >plain/package.json
echo 'console.log("served")' >plain/server.js

# like LINE [LINE FOR THE REAL NPM]
like() {
    local ours real
    ours=$(PATH=$work/tools:$PATH timeout 60 sh -c "$1" || echo "status $?")
    real=$(sh -c "${2:-$1}" || echo "status $?")
    [ "$ours" = "$real" ] || fail "$1 gives '$ours', and under npm '$real'"
}

[ "$(npm start | wc -l)" = 3 ] || fail "npm does not run the scripts"
like "npm start one --colour=red -- --prefix 'two words'"
like "cd src && npm run-script start"
like "npm start --prefix parts/a"
like "npm -C plain start"
like "npm run start -w @our/b"
like "npm --workspace=parts start"
like "npm start -w absent"
like "npm run absent --if-present"
like "npm run bad"
like "npx --no-install say -w a"
like "pnpm -r start | sort" "npm start --workspaces"
like "pnpm --filter @our/a start --port 1" "npm start -w parts/a -- --port 1"
like "yarn workspace @our/b run start" "npm start -w parts/b"
like "pnpm --unknown start" false
exit "$failed"
