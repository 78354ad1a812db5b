#!/bin/sh
# Stands in for npm, npx, yarn and pnpm in a service, whose commands use them to start scripts and programs.  It installs nothing, and
# refuses an option that it does not know.  A package's last script replaces this shell, and so gets the signals.
tool=${0##*/}
name='' folder=. members='' optional='' parallel=''
[ "$tool" != npx ] || name='exec'
export INIT_CWD="$PWD"

fail() { echo "dsdn: $*" >&2; exit 1; }

script() { node -p 'require("./package.json").scripts?.[process.argv[1]] ?? ""' "$1"; }

# Prints the commands that set npm's variables.
variables() {
    node - <<'END'
const path = require("path"), { name, version, config, engines } = require("./package.json"), folders = [];
function set(key, value) {
    if (value && typeof value === "object") for (const inner in value) set(`${key}_${inner}`, value[inner]);
    else if (value !== undefined && /^\w+$/.test(key)) console.log(`export ${key}='${String(value ?? "").replaceAll("'", "'\\''")}'`);
}
for (let at = process.cwd(); at !== "/"; at = path.dirname(at)) folders.push(`${at}/node_modules/.bin`);
set("npm_package", { name, version, config, engines, json: path.resolve("package.json") });
set("npm_node_execpath", process.execPath);
set("PATH", [...folders, process.env.PATH].join(":"));
END
}

# Prints the folders of the workspaces that the lines of $members name, by name, path or parent.
workspaces() {
    node - "$members" <<'END'
const fs = require("fs"), path = require("path"), listed = require("./package.json").workspaces;
const yaml = fs.existsSync("pnpm-workspace.yaml") ? fs.readFileSync("pnpm-workspace.yaml", "utf8") : "";
const patterns = listed?.packages ?? listed ?? [...yaml.matchAll(/^\s*-\s*["']?([^"'\s]+)/gm)].map(found => found[1]);
const clean = text => path.normalize(text).replace(/\/$/, "");
const wildcards = { "*": "[^/]*", "**": ".*" };
const matches = (pattern, text) => RegExp(`^${clean(pattern).replace(/\*\*|\W/g, sign => wildcards[sign] ?? "\\" + sign)}$`).test(text);
const below = folder => fs.readdirSync(folder, { withFileTypes: true })
    .filter(entry => entry.isDirectory() && entry.name !== "node_modules")
    .flatMap(entry => [path.join(folder, entry.name), ...below(path.join(folder, entry.name))]);
const packages = below(".").filter(folder => fs.existsSync(`${folder}/package.json`))
    .filter(folder => !patterns.some(pattern => pattern[0] === "!" && matches(pattern.slice(1), folder)));
const all = patterns.flatMap(pattern => packages.filter(folder => matches(pattern, folder)));
const names = folder => [folder, path.dirname(folder), require(`./${folder}/package.json`).name ?? ""];
const chosen = process.argv[2].trim().split("\n").map(wanted => all.filter(folder => names(folder).some(name => matches(wanted, name))));
if (!chosen.every(found => found.length)) process.exit(1);
console.log([...new Set(chosen.flat())].join("\n"));
END
}

run_here() { # ARGUMENT...
    [ ! -e package.json ] || eval "$(variables)"
    [ "$name" != exec ] || exec "$@"
    line=$(script "$name") || exit
    [ -n "$line" ] || [ "$name" != start ] || [ ! -e server.js ] || line='node server.js'
    if [ -z "$line" ]; then
        [ -z "$optional" ] || exit 0
        [ "$tool" = npm ] || ! command -v "$name" >/dev/null || exec "$name" "$@"
        fail "$PWD/package.json has no script $name; in a service, $tool runs only scripts and installed programs"
    fi
    npm_lifecycle_event=pre$name sh -c "$(script "pre$name")" || exit
    after=$(script "post$name")
    export npm_lifecycle_event="$name" npm_lifecycle_script="$line"
    case $line in *[\;\&\|\(\)]* | *[[:cntrl:]]* | exec\ * | exit\ *) ;; *) line="exec env $line" ;; esac
    [ -n "$after" ] || exec sh -c "$line${1+ \"\$@\"}" sh "$@"
    sh -c "$line${1+ \"\$@\"}" sh "$@" && npm_lifecycle_event=post$name exec sh -c "$after"
    exit
}

add_member() { members=$(printf '%s\n%s' "$members" "$1"); }

take_value() { # OPTION VALUE
    case $tool$1 in
    *--prefix | *-C | *--dir | *--cwd) folder=$2 ;;
    *--workspace | *--filter | *-F | np?-w | yarnworkspace) add_member "$2" ;;
    npx-p | *--package | *--loglevel | *--reporter) ;;
    npm--*) export "npm_config_$(printf %s "${1#--}" | tr -c A-Za-z0-9 _)=$2" ;;
    *) fail "in a service, $tool does not take the option $1" ;;
    esac
}

take_flag() {
    case $tool$1 in
    *--workspaces | *-ws | yarnworkspaces) add_member '**' ;;
    pnpm-r | pnpm--recursive | pnpm--parallel) optional=yes parallel=yes ;;
    *--if-present) optional=yes ;;
    *-s | *--silent | *-q | *--quiet | *-y | *--yes | *--no | *--no-install | *--offline | *--stream | *--non-interactive) ;;
    npm--production) export NODE_ENV=production ;;
    npm--ignore-scripts | npm--include-workspace-root | npm--script-shell*) fail "in a service, npm does not take the option $1" ;;
    *=*) take_value "${1%%=*}" "${1#*=}" ;;
    *) take_value "$1" true ;;
    esac
}

# Leaves the script's arguments in "$@".  Only npm reads options after the script's name.
options=yes pending='' has_command=''
for word; do
    shift
    if [ -n "$pending" ]; then
        take_value "$pending" "$word"
        pending=''
        continue
    fi
    case $options:$name:$tool:$word in
    yes:*:-- | first:*:--) options=no ;;
    yes:*:--prefix | yes:*:-[CF] | yes:*:--dir | yes:*:--cwd | yes:*:--workspace | yes:*:--filter | yes:*:np?:-w | yes::yarn:workspace | \
        yes:*:npx:-p | yes:*:--package | yes:*:--loglevel) pending=$word ;;
    "yes:$name:$tool:"-* | yes::yarn:workspaces) take_flag "$word" ;;
    yes::"$tool":run | yes::"$tool":run-script) has_command=yes ;;
    "$options::"*)
        name=$word
        case $has_command$name in install | i | ci) name='' && break ;; esac
        [ "$tool" = npm ] || [ "$name" = exec ] || options=first
        ;;
    *)
        set -- "$@" "$word"
        [ "$tool" = npm ] && [ "$name" != exec ] || options=no
        ;;
    esac
done
[ -z "$pending" ] || fail "$tool $pending needs a value"
if [ -z "$name" ]; then
    echo "dsdn: $tool does nothing here, because the packages were installed before the deployment" >&2
    exit 0
fi

cd "$folder" || exit
while [ "$name" != exec ] && [ ! -e package.json ] && [ "$folder" = . ] && [ "$PWD" != / ]; do cd ..; done
[ "$name" = exec ] || [ -e package.json ] || fail "$tool finds no package.json in $folder, from $INIT_CWD"
[ -z "$parallel" ] || [ -n "$members" ] || add_member '**'
[ -n "$members" ] || run_here "$@"

folders=$(workspaces) || fail "$PWD/package.json has no such workspace:$members"
[ ! -d "$folders" ] || { cd "$folders" && run_here "$@"; }
started='' status=0
while read -r folder <&3; do
    if [ "$tool" = pnpm ]; then
        (cd "$folder" && run_here "$@") &
        started="$started $!"
    else
        (cd "$folder" && run_here "$@") || status=$?
    fi
done 3<<END
$folders
END
for process in $started; do wait "$process" || status=$?; done
exit "$status"
