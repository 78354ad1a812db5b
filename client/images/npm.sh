#!/bin/sh
# Stands in for npm, npx, yarn and pnpm in a service, whose commands use them to start scripts and programs.  It installs nothing.
tool=${0##*/}

script() { # NAME
    node -p 'require("./package.json").scripts?.[process.argv[1]] ?? ""' "$1"
}

name=
[ "$tool" != npx ] || name='exec'
while [ $# != 0 ] && [ -z "$name" ]; do
    case $1 in -* | run | run-script) ;; *) name=$1 ;; esac
    shift
done
case $name in
exec)
    while [ "${1#-}" != "$1" ]; do shift; done
    exec "$@"
    ;;
'' | install | i | ci)
    echo "dsdn: $tool does nothing here, because the packages were installed before the deployment" >&2
    exit 0
    ;;
esac
[ "$1" != -- ] || shift
line=$(script "$name") || exit
if [ -z "$line" ]; then
    [ "$tool" = npm ] || [ ! -x "node_modules/.bin/$name" ] || exec "node_modules/.bin/$name" "$@"
    echo "dsdn: package.json has no script $name; in a service, $tool runs only scripts and installed programs" >&2
    exit 1
fi
sh -c "$(script "pre$name")" && sh -c "$line${1+ \"\$@\"}" sh "$@" && sh -c "$(script "post$name")"
